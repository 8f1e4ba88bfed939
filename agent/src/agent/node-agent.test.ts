import { mkdir, mkdtemp, readdir, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type CommandRunner, missingTool } from '@keelson/shared/exec'
import { createLogger } from '@keelson/shared/logging'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { parseInvocation, type RunOptions } from '../config/index.ts'
import { startTestCoordinator, type TestCoordinator } from '../connection/identity/fixture.ts'
import type { Agent } from './create-agent.ts'
import { startNodeAgent } from './node-agent.ts'
import { readCapabilities, readNodeFacts } from './node-facts.ts'

const log = createLogger({ process: 'agent', level: 'silent' })
/** With real tools, the agent would load and offer DRBD wherever the kernel has it. */
const runner: CommandRunner = { run: ({ file }) => Promise.reject(missingTool(file)) }
const parts = { clock: systemClock, rng: systemRng, log, runner }

let root: string
let coordinator: TestCoordinator
const running: Agent[] = []

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'keelson-host-'))
  coordinator = await startTestCoordinator()
})
afterEach(async () => {
  for (const agent of running.splice(0)) await agent.stop()
  await coordinator.close()
  await rm(root, { recursive: true, force: true })
})

function optionsOf(more: readonly string[] = [], token = coordinator.token) {
  const flags = ['--data', join(root, 'agent'), '--device-dir', join(root, 'devices')]
  flags.push('--libvirt-uri', `qemu+unix:///system?socket=${join(root, 'no-libvirt')}`)

  // An empty tree: what this machine has does not matter here.
  const args = ['run', ...flags, '--sysroot', root, '--server', coordinator.address, ...more]
  const env = { KEELSON_JOIN_TOKEN: token }
  const invocation = parseInvocation(args, env)
  if (invocation.command !== 'run') throw new Error('not run')
  return invocation.options
}

async function start(options: RunOptions): Promise<Agent> {
  const agent = await startNodeAgent(options, parts)
  running.push(agent)
  return agent
}

describe('the agent of a real node', () => {
  it('discards its old WireGuard key when it enrolls', async () => {
    const directory = join(root, 'agent/wireguard')
    await mkdir(directory, { recursive: true })
    await writeFile(join(directory, 'private.pem'), 'leaked')
    await start(optionsOf(['--node', 'n1']))
    await expect.poll(() => coordinator.sessions).toHaveLength(1)
    expect(await readdir(directory)).toEqual([])
  })

  it('enrolls, sends a hello, and keeps its node name from then on', async () => {
    const first = await start(optionsOf(['--node', 'n1', '--label', 'rack=a']))
    await expect.poll(() => coordinator.sessions).toHaveLength(1)

    const session = coordinator.sessions[0]!
    const hello = await session.stream[Symbol.asyncIterator]().next()
    expect(hello.value.message).toMatchObject({
      $case: 'hello',
      value: {
        node: 'n1',
        simulated: false,
        // A coordinator of 0.5.0 checks these.
        takesDeltas: true,
        capabilities: expect.arrayContaining(['file', 'luks', 'ca-rotation', 'machine-tuning']),
      },
    })
    expect(coordinator.enrolled[0]).toMatchObject({ node: 'n1', labels: { rack: 'a' } })
    await first.stop()
    running.length = 0

    await start(optionsOf([], ''))
    await expect.poll(() => coordinator.sessions).toHaveLength(2)
    expect(coordinator.sessions[1]?.node).toBe('n1')
    expect(coordinator.enrolled).toHaveLength(1)

    const directory = join(root, 'agent')
    expect((await stat(directory)).mode & 0o777).toBe(0o700)
    expect((await readdir(directory)).sort()).toEqual([
      'archive',
      'identity.json',
      'lock',
      'machine.key',
    ])
  })

  it('does not share its data directory with a second agent', async () => {
    await start(optionsOf(['--node', 'n1']))
    await expect(start(optionsOf(['--node', 'n1']))).rejects.toMatchObject({
      code: 'FAILED_PRECONDITION',
      message: expect.stringContaining('is locked by process'),
    })
  })

  it('refuses the data directory of another node', async () => {
    const first = await start(optionsOf(['--node', 'n1']))
    await expect.poll(() => coordinator.sessions).toHaveLength(1)
    await first.stop()
    running.length = 0
    await expect(start(optionsOf(['--node', 'n2']))).rejects.toThrow('belongs to node "n1"')
    await start(optionsOf(['--node', 'n1']))
  })

  it('says at the first start that it needs a join token', async () => {
    await expect(start(optionsOf(['--node', 'n1'], ''))).rejects.toMatchObject({
      code: 'FAILED_PRECONDITION',
      message: 'node "n1" has not joined a cluster',
    })
  })

  it('keeps running if its credentials are unreadable, and reports why it has no coordinator session', async () => {
    await mkdir(join(root, 'agent'))
    await writeFile(join(root, 'agent', 'identity.json'), 'rubbish')
    const agent = await start(optionsOf(['--node', 'n1']))
    await expect.poll(() => agent.status().session.lastError).toContain('identity.json is damaged')
  })
})

describe('the facts that a node reports about itself', () => {
  it('are read from its system files', async () => {
    const files = {
      'proc/sys/kernel/random/boot_id': 'boot-1\n',
      'proc/sys/kernel/ostype': 'Linux\n',
      'proc/sys/kernel/osrelease': '6.1.0\n',
      'proc/meminfo': 'MemTotal:       1024 kB\nMemFree: 1 kB\n',
      'etc/os-release': 'NAME=x\nPRETTY_NAME="Debian GNU/Linux 12 (bookworm)"\n',
    }

    for (const [path, text] of Object.entries(files)) {
      await mkdir(join(root, path, '..'), { recursive: true })
      await writeFile(join(root, path), text)
    }

    expect(readNodeFacts(root)).toMatchObject({
      bootId: 'boot-1',
      os: 'Debian GNU/Linux 12 (bookworm), Linux 6.1.0',
      memoryBytes: 2 ** 20,
      capabilities: ['file', 'luks'],
      simulated: false,
    })
  })

  it('do not list DRBD as a capability just because its kernel module is loaded', async () => {
    for (const name of ['drbd', 'zfs', 'openvswitch', 'dm_thin_pool']) {
      await mkdir(join(root, 'sys/module', name), { recursive: true })
    }

    await mkdir(join(root, 'dev'))
    await symlink('/dev/null', join(root, 'dev/kvm'))
    expect(readCapabilities(root)).toEqual([
      'file',
      'kvm',
      'luks',
      'lvm-thin',
      'openvswitch',
      'zfs',
    ])
  })
})
