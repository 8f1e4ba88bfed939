/**
 * What it costs to have machines started and moved by agents, beside the same done by hand with
 * virsh: with real guests, which are emulated where there is no KVM.
 */

import { execFile } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { createTwoHosts, type MovingHost, type TwoHosts } from '@keelson/agent/vms/testing'
import type { DesiredItem } from '@keelson/shared/model'
import { decodeItem } from '@keelson/shared/node-items'
import {
  createAuthority,
  issueCoordinatorClient,
  issueServerCertificate,
  loadAuthority,
} from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { until } from '../programs/index.ts'
import { installTools } from '../suites/packages.ts'
import type { Note } from './figures.ts'
import { median } from './measure.ts'

const ROUNDS = 11
const UID = '00000000-0000-4000-8000-0000000000be'
/** Agents leave alone what does not carry their mark. */
const BY_HAND = '00000000-0000-4000-8000-0000000000bf'
const DISK = { bus: 'Virtio', isReadOnly: false } as const
const SPEC = {
  name: 'bench',
  isRunning: true,
  restarts: 'Always',
  vcpus: 1,
  memoryBytes: 2 ** 27,
  cpuModel: 'qemu64',
  hugepageSizeBytes: 0,
  cpuIds: [],
  devices: [],
  interfaces: [],
  stopSeconds: 1,
  disks: [
    { ...DISK, name: 'boot', volume: 'boot', isReadOnly: true },
    { ...DISK, name: 'data', volume: 'data' },
  ],
} as const
const GONE: DesiredItem = { kind: 'machine', uid: UID, intent: 'Absent', spec: {} }
const wanted = (change: object = {}): DesiredItem => ({
  kind: 'machine',
  uid: UID,
  intent: 'Present',
  spec: { ...SPEC, ...change },
})

interface Found {
  readonly own: number[]
  readonly byHand: number[]
}
const nothing = (): Found => ({ own: [], byHand: [] })

/** Measures machines. */
export async function benchMachines(note: Note): Promise<void> {
  installTools(['agent/src/vms', 'test/bench/machines'])
  const [starts, moves, gaps] = [nothing(), nothing(), nothing()]
  const plainMs: number[] = []
  const directory = mkdtempSync(join(tmpdir(), 'keelson-bench-'))
  const two = await createTwoHosts(directory, UID)
  try {
    await giveCertificates(two)
    // Agents run long before machines come.
    for (const host of two.hosts) host.want(GONE)
    for (const host of two.hosts) await isGone(host)
    for (let round = 0; round < ROUNDS; round++) {
      starts.own.push(await timeOf(() => startByAgent(two)))
      const [from, to] = two.hosts
      const xml = from.libvirt
        .virsh('dumpxml', '--inactive', UID)
        .replaceAll(UID, BY_HAND)
        .replace(/<metadata>.*<\/metadata>/s, '')
      await gapOf(two)
      moves.own.push(await timeOf(() => moveByAgent(from, to, round)))
      gaps.own.push(await gapOf(two))
      await removeByAgent(from, to)
      starts.byHand.push(await timeOf(() => startByHand(two, xml)))
      await gapOf(two)
      const socket = join(directory, `migration-${round}`)
      moves.byHand.push(await timeOf(() => moveByHand(from, to, socket, ENCRYPTED)))
      gaps.byHand.push(await gapOf(two))
      plainMs.push(await timeOf(() => moveByHand(to, from, `${socket}-back`, [])))
      from.libvirt.virsh('destroy', BY_HAND)
      from.libvirt.virsh('undefine', BY_HAND)
    }
  } finally {
    await two.stop()
  }
  const rows = [
    ['start to the first line of the guest', starts],
    ['move to another host', moves],
    ['longest pause of a guest that moves', gaps],
  ] as const
  for (const [name, { byHand, own }] of rows)
    note({
      name: `machines: ${name}`,
      value: median(own),
      unit: 'ms',
      peer: median(byHand),
      better: 'lower',
      goal: 1.2,
    })
  const name = 'machines: move, beside one that is not encrypted'
  note({ name, value: median(moves.own), unit: 'ms', peer: median(plainMs), better: 'lower' })
}

async function timeOf(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now()
  await work()
  return performance.now() - began
}

/** The guest counts on a disk; one that starts goes on where the last one was. */
function nextNumber(two: TwoHosts): () => Promise<unknown> {
  const before = two.counted()
  return () => until('the guest counts', async () => two.counted() > before || undefined)
}

/** Since the last call; what ends with the number that comes next is in it. */
async function gapOf(two: TwoHosts): Promise<number> {
  await nextNumber(two)()
  return two.longestGapMs()
}

const stateOf = (host: MovingHost) =>
  decodeItem('machine', 'status', host.told()?.status ?? {}).state

async function startByAgent(two: TwoHosts): Promise<void> {
  const counts = nextNumber(two)
  two.hosts[0].want(wanted())
  await counts()
}

async function startByHand(two: TwoHosts, xml: string): Promise<void> {
  const counts = nextNumber(two)
  two.hosts[0].libvirt.define(xml)
  two.hosts[0].libvirt.virsh('start', BY_HAND)
  await counts()
}

async function moveByAgent(from: MovingHost, to: MovingHost, round: number): Promise<void> {
  const { address } = to.place
  to.want(wanted({ isRunning: false, move: { role: 'Arrives', peer: from.place, address } }))
  from.want(wanted({ move: { role: 'Leaves', peer: to.place, id: `bench-${round}` } }))
  await until('the guest arrives', async () => stateOf(to) === 'Running' || undefined)
}

const LIVE = ['--live', '--persistent', '--undefinesource', '--unsafe']

const ENCRYPTED = ['--tls', '--tls-destination', 'qemu']

/** From one QEMU straight to the other. The guest is watched meanwhile. */
function moveByHand(from: MovingHost, to: MovingHost, socket: string, how: readonly string[]) {
  const args = [...LIVE, ...how, BY_HAND, to.libvirt.uri, '--migrateuri', `unix://${socket}`]
  return promisify(execFile)('virsh', ['-q', '-c', from.libvirt.uri, 'migrate', ...args])
}

/** What QEMU needs to encrypt a move by itself. */
async function giveCertificates({ hosts }: TwoHosts): Promise<void> {
  const [parts, validForMs] = [{ clock: systemClock, rng: systemRng }, 3_600_000]
  const authority = await loadAuthority(await createAuthority({ name: 'qemu', ...parts }), parts)
  const names = { commonName: 'qemu', dnsNames: ['qemu'], ipAddresses: [] }
  const pairs = {
    server: await issueServerCertificate(authority, { ...names, validForMs }),
    client: await issueCoordinatorClient(authority, 'bench', validForMs),
  }
  for (const { libvirt } of hosts) {
    libvirt.write('ca-cert.pem', authority.certificatePem)
    for (const [side, { certificatePem, privateKeyPem }] of Object.entries(pairs)) {
      libvirt.write(`${side}-cert.pem`, certificatePem)
      libvirt.write(`${side}-key.pem`, privateKeyPem)
    }
  }
}

/** One that has just come is removed only once its new host is told that it stays. */
async function removeByAgent(from: MovingHost, to: MovingHost): Promise<void> {
  from.want(GONE)
  await isGone(from)
  to.want(wanted())
  await until('the machine stays', async () => to.told()?.phase === 'Ready' || undefined)
  to.want(GONE)
  await isGone(to)
}

const isGone = (host: MovingHost) =>
  until('the machine is gone', async () => host.told()?.phase === 'Absent' || undefined)
