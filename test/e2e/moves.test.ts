/** Drains and offline moves between real agents on file pools, checked by checksums. */
import { createHash, randomBytes } from 'node:crypto'
import { createReadStream, existsSync } from 'node:fs'
import { open, readdir, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type Program, start, until } from '../programs/index.ts'
import { type EndToEnd, NO_LIBVIRT, poolDirectory, startEndToEnd } from './cluster.ts'

const MIB = 2 ** 20
const NETWORK = `127.${2 + (process.pid % 250)}.${(process.pid >> 8) % 250}`

let cluster: EndToEnd
let second: Program

async function keelson(line: string) {
  const ran = await cluster.keelson(...line.split(' '), '-o', 'json')
  expect(ran.code, `${line}: ${ran.stderr}`).toBe(0)
  return ran.json()
}

function startSecond(): Program {
  const flags = {
    data: join(cluster.directory, 'second'),
    server: `127.0.0.1:${cluster.port}`,
    node: 'second',
    'join-token-file': join(cluster.directory, 'second-token'),
    'replication-address': `${NETWORK}.2`,
    'libvirt-uri': NO_LIBVIRT,
    'log-level': 'warn',
  }

  return start('keelson-agent', [
    'run',
    ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`),
  ])
}

async function replicaOf(name: string): Promise<{ node: string; devicePath: string }> {
  return until(`volume ${name} to settle`, async () => {
    const { phase, replicas } = (await keelson(`volume show ${name}`)).volume.status
    return phase === 'VOLUME_PHASE_READY' && replicas.length === 1 ? replicas[0] : undefined
  })
}

async function checksum(name: string): Promise<string> {
  const { devicePath } = await replicaOf(name)
  const hash = createHash('sha256')
  for await (const chunk of createReadStream(devicePath, { highWaterMark: MIB })) hash.update(chunk)
  return hash.digest('hex')
}

async function write(name: string, offset: number, data: Buffer): Promise<string> {
  await using device = await open((await replicaOf(name)).devicePath, 'r+')
  await device.write(data, 0, data.length, offset)
  await device.sync()
  return await checksum(name)
}

/** Allocated bytes of each volume and snapshot file on a node. */
async function filesOn(node: string): Promise<Record<string, number>> {
  const files: Record<string, number> = {}
  const pool = join(cluster.directory, `pool-${node}`)
  for (const path of await readdir(pool, { recursive: true })) {
    const [, name] = /(?:volumes|snapshots)\/([^.]+)\./.exec(path) ?? []
    if (name) files[name] = (await stat(join(pool, path))).blocks * 512
  }

  return files
}

async function untilOperation(name: string, pattern: RegExp): Promise<void> {
  await until(`${name} to say ${pattern}`, async () => {
    const { message, phase } = (await keelson(`operation show ${name}`)).operation
    if (pattern.test(message)) return true

    expect(phase, message).toBe('OPERATION_PHASE_RUNNING')
    return undefined
  })
}

async function createPool(node: string): Promise<void> {
  const path = await poolDirectory(cluster, `pool-${node}`)
  await keelson(`pool create local --node ${node} --kind FILE_THIN --path ${path}`)
}

describe('an unreplicated volume with snapshots', () => {
  const sums = { monday: '', tuesday: '', current: '' }

  beforeAll(async () => {
    cluster = await startEndToEnd(undefined, ['--replication-address', `${NETWORK}.1`])
    const { token } = await keelson('cluster join-token create')
    await writeFile(join(cluster.directory, 'second-token'), token, { mode: 0o600 })
    second = startSecond()
    await createPool('e2e')
    await keelson('volume create data --size 32MiB')
    sums.monday = await write('data', 4 * MIB, randomBytes(5 * MIB))
    await keelson('snapshot create monday --volume data')
    await keelson('volume update data --size 65MiB')
    sums.tuesday = await write('data', 4 * MIB, Buffer.alloc(4 * MIB))
    await keelson('snapshot create tuesday --volume data')
    sums.current = await write('data', 65 * MIB - 100, randomBytes(100))
    await until(
      'the second node',
      async () =>
        /second +Online/.test((await cluster.keelson('node', 'list')).stdout) || undefined,
    )
    await createPool('second')
  })

  afterAll(async () => {
    await second?.stop()
    await cluster?.[Symbol.asyncDispose]()
  })

  it('cannot be moved while a process has it open, and the error names the process', async () => {
    await using _ = await open((await replicaOf('data')).devicePath, 'r')
    const move = await cluster.keelson('volume', 'replica', 'migrate', 'data', '--node', 'e2e')
    expect(move.stderr).toContain(`is in use on e2e: open by process ${process.pid}`)
    expect(move.code).not.toBe(0)
  })

  it("is copied to the new VM's node when its VM is cloned", async () => {
    // These agents have no libvirt, and the VMs never start.
    await keelson('cluster settings set vm.engine=kubevirt')

    for (const node of ['e2e', 'second']) {
      await keelson(`node label ${node} machine.keelson.io/emulation=true`)
    }

    await keelson('vm create web --cpu 1 --memory 128MiB --volume data --halted')
    await keelson('vm clone web --name copy --node second')
    expect((await replicaOf('copy-data')).node).toBe('second')
    expect(await checksum('copy-data')).toBe(sums.current)
    await keelson('vm delete web copy')
    await expect.poll(() => filesOn('second')).toEqual({})
  })

  it('moves off a drained node completely, and stays thinly provisioned', async () => {
    await keelson('node drain e2e')
    expect(await filesOn('e2e')).toEqual({})
    expect(await checksum('data')).toBe(sums.current)

    const files = await filesOn('second')
    expect(files.monday).toBeLessThan(6 * MIB)
    expect(files.tuesday).toBeLessThan(2 * MIB)
    expect(files.data).toBeLessThan(2 * MIB)
    await keelson('node resume e2e')
  })

  it.each(['monday', 'tuesday'] as const)(
    'restores its snapshot %s with the same checksum',
    async (name) => {
      await keelson(`snapshot restore ${name} --name from-${name}`)
      expect(await checksum(`from-${name}`)).toBe(sums[name])
    },
  )

  it('is offline during a move, and is available again when the move is cancelled', async () => {
    // Large enough that the move is still running when its target is paused.
    await keelson('volume create large --size 8GiB --node second')
    const { devicePath } = await replicaOf('large')
    const { operation } = await keelson(
      'volume replica migrate large --node second --to e2e --no-wait',
    )

    process.kill(cluster.agent.pid, 'SIGSTOP')

    try {
      await until('the device path to go', () => !existsSync(devicePath) || undefined)
      await keelson(`operation cancel ${operation}`)
    } finally {
      process.kill(cluster.agent.pid, 'SIGCONT')
    }

    expect(await replicaOf('large')).toMatchObject({ node: 'second', devicePath })
    await until('the device path to return', () => existsSync(devicePath) || undefined)
    expect(await filesOn('e2e')).toEqual({})
  })

  it('completes a move although both agents and the coordinator are killed', async () => {
    const { operation } = await keelson('volume replica migrate data --node second --no-wait')
    const snapshots = join(cluster.directory, 'pool-e2e', 'snapshots')
    await until('the first snapshot', async () => (await readdir(snapshots))[0])
    await Promise.all(
      [second, cluster.agent, cluster.coordinator].map((one) => one.stop('SIGKILL')),
    )
    cluster.coordinator = cluster.startCoordinator()
    cluster.agent = cluster.startAgent()
    second = startSecond()
    await until(
      'the coordinator',
      async () => (await cluster.keelson('node', 'list')).code === 0 || undefined,
    )
    await untilOperation(operation, /^moved from second to e2e/)
    expect(await checksum('data')).toBe(sums.current)
  })

  it('rolls back to a snapshot that has moved twice', async () => {
    await keelson('snapshot rollback tuesday')
    expect(await checksum('data')).toBe(sums.tuesday)
  })
})
