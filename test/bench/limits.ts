/** How closely disks and interfaces keep their limits, measured from inside a guest. */
import { mkdirSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createVmTestNode, makeGuestImage, type TestNode } from '@keelson/agent/vms/testing'
import type { DiskLimits } from '@keelson/shared/model'
import {
  createTenant,
  createTestNodes,
  type Guest,
} from '../../agent/src/networks/ovn/testing/index.ts'
import { until } from '../programs/index.ts'
import { installTools } from '../suites/packages.ts'
import type { Note } from './figures.ts'

const MIB = 2 ** 20
const SECONDS = 10
const UID = '00000000-0000-4000-8000-0000000000c0'
const SPEC = {
  name: 'bench',
  isRunning: true,
  restarts: 'Always',
  vcpus: 1,
  memoryBytes: 128 * MIB,
  cpuModel: 'qemu64',
  hugepageSizeBytes: 0,
  cpuIds: [],
  devices: [],
  interfaces: [],
  stopSeconds: 0,
} as const

const READ = 'if=$(disk load) of=/dev/null iflag=direct'
const WRITE = 'if=$(disk boot) of=$(disk load) oflag=direct'

/** Measures limits. All but the first are set while the guest runs. */
export async function benchLimits(note: Note): Promise<void> {
  installTools(['test/bench/machines', 'agent/src/networks/ovn'])
  await benchDisk(note)
  await benchInterface(note)
}

/** `seconds` were needed for the work that the limit allows in `SECONDS`. */
function noteRate(note: Note, name: string, limit: number, unit: string, seconds: number): void {
  const value = (limit * SECONDS) / seconds
  note({ name: `limits: ${name}`, value, unit, peer: limit, better: 'lower' })
  const deviation = Math.abs(value / limit - 1) * 100
  note({
    name: `limits: ${name}, deviation`,
    value: deviation,
    unit: '%',
    better: 'lower',
    goal: 10,
  })
}

async function benchDisk(note: Note): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-bench-'))
  const host = await createVmTestNode(directory)
  try {
    mkdirSync(join(directory, 'image'))
    host.makeVolume('boot', makeGuestImage(join(directory, 'image')))
    host.makeVolume('load', { sizeBytes: 256 * MIB })
    await limitDisk(host, { iops: 100, bytesPerSecond: 0 })
    await until('the guest boots', async () => (await host.ask(UID, 'uname')) || undefined)
    noteRate(note, '4 KiB writes', 100, '/s', await timeDd(host, `${WRITE} bs=4k`, 100))
    await limitDisk(host, { iops: 200, bytesPerSecond: 0 })
    noteRate(note, '4 KiB reads', 200, '/s', await timeDd(host, `${READ} bs=4k`, 200))
    await limitDisk(host, { iops: 0, bytesPerSecond: 20 * MIB })
    noteRate(note, '1 MiB reads', 20, 'MiB/s', await timeDd(host, `${READ} bs=1M`, 20))
  } finally {
    await host.stop()
  }
}

async function limitDisk(host: TestNode, limits: DiskLimits): Promise<void> {
  const disks = [
    { name: 'boot', volume: 'boot', bus: 'Virtio', isReadOnly: true },
    { name: 'load', volume: 'load', bus: 'Virtio', isReadOnly: false, limits },
  ]

  host.want({ kind: 'machine', uid: UID, intent: 'Present', spec: { ...SPEC, disks } })
  await until('the limit is set', async () => host.told(UID)?.phase === 'Ready' || undefined)
}

async function timeDd(host: TestNode, options: string, blocksPerSecond: number): Promise<number> {
  const count = blocksPerSecond * SECONDS
  const output = await host.ask(UID, `time -p dd ${options} count=${count}`, 300_000)
  if (!output.includes(`${count}+0 records out`)) throw new Error(`dd failed: ${output}`)
  return Number(/real (\S+)/.exec(output)?.[1])
}

async function benchInterface(note: Note): Promise<void> {
  const megabits = 10
  const tenant = createTenant('red', 51)
  const world = await createTestNodes(1)
  try {
    const host = world.hosts[0]!
    const port = tenant.port(11, host, { limitKbps: megabits * 1_000 })
    await world.want(() => [tenant.network(host), port, tenant.port(12, host)])

    const [limited, peer] = await Promise.all([tenant.plug(11, host), tenant.plug(12, host)])
    await until('the guests connect', async () => (await peer.ask('10.1.0.11')) || undefined)

    const bytes = (megabits * 1e6 * SECONDS) / 8
    noteRate(note, 'TCP sent', megabits, 'Mbit/s', await timeTcp(limited, peer, '10.1.0.12', bytes))
    noteRate(
      note,
      'TCP received',
      megabits,
      'Mbit/s',
      await timeTcp(peer, limited, '10.1.0.11', bytes),
    )
  } finally {
    await world.stop()
  }
}

async function timeTcp(from: Guest, to: Guest, address: string, bytes: number): Promise<number> {
  const received = to.run('busybox', 'nc', '-l', '-p', '5001', '-e', 'dd', 'of=/dev/null', 'bs=64k')
  await until(
    'the listener',
    async () => (await to.run('ss', '-Hltn', 'sport = 5001')) || undefined,
  )

  const began = performance.now()
  await Promise.all([
    received,
    from.run('bash', '-c', `head -c ${bytes} /dev/zero >/dev/tcp/${address}/5001`),
  ])

  return (performance.now() - began) / 1_000
}
