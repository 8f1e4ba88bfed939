import { join } from 'node:path'
import { type CommandRunner, createLocalRunner } from '@keelson/shared/exec'
import type { DesiredItem } from '@keelson/shared/model'
import { seededRng, systemClock } from '@keelson/shared/runtime'
import { MINIMAL_VM } from '@keelson/shared/testing'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  createTenant,
  createTestNodes,
  type Guest,
  type TestNodes,
} from '../../networks/ovn/testing/index.ts'
import { type Runner, startRunner } from '../../reconcile/index.ts'
import { createMetadataDriver } from './driver.ts'

/** Two tenants with the same addresses. */
const [red, blue] = [createTenant('red', 51), createTenant('blue', 52)]
const KEY = 'ssh-ed25519 AAAA somebody'
const DISK = { name: 'root', volume: 'root', bus: 'Scsi', isReadOnly: true }
const FILES = {
  'meta-data': JSON.stringify({ 'instance-id': 'i-1', 'public-keys': [KEY] }),
  'user-data': '#cloud-config\n{}\n',
}

describe('the instance metadata service', () => {
  let world: TestNodes
  let service: Runner
  let [first, second]: readonly Guest[] = []
  let items: readonly DesiredItem[]

  beforeAll(async () => {
    world = await createTestNodes(1)
    const [node] = world.hosts
    items = [
      ...[red, blue].flatMap((tenant) => [
        tenant.network(node!, { hasMetadata: true }),
        tenant.port(11, node!),
      ]),
      {
        kind: 'machine',
        uid: 'm',
        intent: 'Present',
        spec: {
          ...MINIMAL_VM,
          name: 'red-11',
          disks: [DISK, { ...DISK, volume: 'seed', files: FILES }],
        },
      },
    ]
    await world.want(() => items.filter(({ kind }) => kind !== 'machine'))

    const { directory, switchSocket, pid } = {
      directory: node!.runDirectory,
      switchSocket: node!.switchSocket,
      pid: node!.vswitch.pid,
    }

    const local = createLocalRunner()

    // The test runs outside the node's network namespace.
    const runner: CommandRunner = {
      ...local,
      run: ({ args = [], file, ...rest }) =>
        local.run({ ...rest, file: 'nsenter', args: ['--net', `--target=${pid}`, file, ...args] }),
    }

    const helper = [process.execPath, join(import.meta.dirname, '../../main.ts'), 'hand-over']
    service = startRunner(
      [
        (context) =>
          createMetadataDriver(
            { node: node!.node, runner, directory, switchSocket, helper, isUserspace: () => true },
            context,
          ),
      ],
      {
        clock: systemClock,
        rng: seededRng(1),
        onChange: () => undefined,
        log: { debug() {}, info() {}, warn() {} },
      },
    )
    service.offer(items)
    ;[first, second] = await Promise.all([red.plug(11, node!), blue.plug(11, node!)])

    for (const guest of [first!, second!]) {
      await guest.run('ip', 'route', 'add', '169.254.169.254', 'dev', 'eth0')
    }
  })
  afterAll(async () => {
    await service.stop()
    await world.stop()
  })

  const ask = (guest: Guest, path: string, ...more: string[]) =>
    guest
      .run('timeout', '2', 'busybox', 'wget', '-qO-', ...more, `http://169.254.169.254/${path}`)
      .catch(() => 'nothing')

  it('serves each guest its own metadata, even if two tenants use the same IP address', async () => {
    await expect.poll(() => ask(first!, 'latest/meta-data/hostname')).toBe('red-11')
    await expect.poll(() => ask(second!, 'latest/meta-data/hostname')).toBe('blue-11')
    expect(await ask(first!, 'latest/meta-data/public-keys/0/openssh-key')).toBe(KEY)
    expect(await ask(first!, 'user-data')).toBe(FILES['user-data'])
    expect(await ask(second!, 'user-data')).toBe('nothing')
  })

  it('refuses a request with an X-Forwarded-For header', async () => {
    const forwarded = ['--header', 'X-Forwarded-For: 10.1.0.9']
    expect(await ask(first!, 'user-data', ...forwarded)).toBe('nothing')
  })

  it('removes its network namespaces when no guest uses the service any more', async () => {
    service.offer([])
    await expect.poll(() => first!.run('ip', 'netns', 'list')).not.toContain('keelson-')
  })

  it('announces the route to the metadata address over DHCP', async () => {
    const { staticroutes } = await first!.askDhcp()
    expect(staticroutes).toContain('169.254.169.254/32 0.0.0.0')
  })
})
