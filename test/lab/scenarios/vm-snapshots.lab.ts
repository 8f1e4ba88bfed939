/** Snapshots of a guest that writes to two unreplicated raw disks, which no freeze can stop. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { makeGuestImage } from '../../../agent/src/vms/testing/index.ts'
import { type NamespaceNode, startNamespaceNode } from '../../machines/namespace-node.ts'
import { WAIT_MS } from '../guest-shell.ts'

/** Reports its state at boot on the disk "boot", then counts on "first" and "second" in turn. */
const WORKLOAD = `#!/bin/sh
first=$(disk first) second=$(disk second)
get() { head -c 20 $1 | tr -dc 0-9; }
put() { echo "$2" | dd of=$1 conv=fsync 2>/dev/null; }
put $(disk boot) "$(hostname),$(tpm read),$(get $first),$(get $second)"
tpm define; tpm write
n=$(get $first)
while :; do n=$((n + 1)); put $first $n; put $second $n; done
`

let node: NamespaceNode

async function firstLine(volume: string): Promise<string> {
  const { devicePath } = (await node.ask(`volume show ${volume}`)).volume.status.replicas[0]
  const read = ['dd', `if=${devicePath}`, 'iflag=direct', 'bs=4096', 'count=1', 'status=none']
  const block = execFileSync('nsenter', ['--all', `--target=${node.pid}`, ...read])
  return /^[\w,]*/.exec(block.toString())![0]
}

async function counters(vm: string): Promise<readonly [number, number]> {
  return [Number(await firstLine(`${vm}-first`)), Number(await firstLine(`${vm}-second`))]
}

function countsPast(count: number): Promise<void> {
  const check = async (): Promise<void> =>
    expect(Number(await firstLine('web-second'))).toBeGreaterThan(count)

  return vi.waitFor(check, { timeout: WAIT_MS, interval: 3_000 })
}

beforeAll(async () => {
  node = await startNamespaceNode()
  const [image, script] = [join(node.directory, 'image'), join(node.directory, 'workload')]
  mkdirSync(image)
  writeFileSync(script, WORKLOAD)
  await node.ask(`image create guest --from ${makeGuestImage(image)}`)

  const disks = ['boot', 'first', 'second'].map((name) => `--disk 4MiB,name=${name}`).join(' ')
  await node.ask(
    `vm create web --cpu 1 --memory 128MiB --tpm --image guest --disk 32MiB ${disks} --user-data ${script}`,
  )
  await countsPast(0)
})
afterAll(() => node?.[Symbol.asyncDispose]())

it.each(['one', 'two', 'three'])(
  'keeps the order of writes across disks in clone %s',
  async (name) => {
    await node.ask(`vm clone web --name ${name}`)
    const [first, second] = await counters(name)
    expect(second).toBeGreaterThan(0)
    expect([0, 1]).toContain(first - second)
    await countsPast(first)
  },
)

it('boots from the snapshot after a rollback, and so does its clone, with the TPM state', async () => {
  await node.ask('vm snapshot create web saved')
  await node.ask('vm clone --snapshot saved --name copy')

  const [first, second] = await counters('copy')
  await countsPast(first + 1)
  await node.ask('vm rollback web saved --restart')
  await expect.poll(() => firstLine('web-boot')).toBe(`web,keel,${first},${second}`)
  await node.ask('vm stop web')
  await node.ask('vm start copy')
  await expect.poll(() => firstLine('copy-boot')).toBe(`copy,keel,${first},${second}`)
})
