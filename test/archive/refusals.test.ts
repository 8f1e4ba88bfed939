import { join } from 'node:path'
import { openMemoryStore, writeBackup } from '@keelson/coordinator/store'
import {
  formatArchiveKey,
  type NodeArchive,
  parseArchiveKey,
  readArchiveKeyFromBackup,
} from '@keelson/coordinator/store/archive'
import { encodeFrame, type Frame, scanFrames } from '@keelson/shared/archive'
import { beforeAll, describe, expect, it } from 'vitest'
import { temporaryDirectory } from '../programs/index.ts'
import { type Rig, startRig } from './rig.ts'

let rig: Rig
let log: Buffer
let frames: readonly Frame[]

async function commitTokens(on: Rig, ...ids: string[]): Promise<void> {
  for (const id of ids) {
    await on.createToken(id)
    await on.clock.run(300)
  }
}

beforeAll(async () => {
  rig = await startRig()
  await commitTokens(rig, 'first', 'second', 'last')
  log = rig.keepers[0]!.disk.read()!
  frames = scanFrames(log).frames
})

/** The archives of all nodes, with another log on n1. */
function withLog(own: Uint8Array | undefined): NodeArchive[] {
  return rig.keepers.map(({ disk, node }) => ({ node, log: node === 'n1' ? own : disk.read() }))
}

/** With valid checksums, as an agent could write them. */
function joined(parts: readonly Pick<Frame, 'body' | 'header'>[]): Buffer {
  return Buffer.concat(parts.map(({ body, header }) => encodeFrame(header, body)))
}

function flipped(bytes: Buffer, offset: number): Buffer {
  const copy = Buffer.from(bytes)
  copy[offset]! ^= 1
  return copy
}

function withLastHeader(from: RegExp, to: string): Buffer {
  const { body, header } = frames.at(-1)!
  return joined(
    frames.with(-1, { offsetBytes: 0, body, header: Buffer.from(`${header}`.replace(from, to)) }),
  )
}

describe('a recovery', () => {
  it.each<[string, () => Buffer, string]>([
    ['a flipped bit', () => flipped(log, frames[1]!.offsetBytes + 30), 'fails its checksum'],
    ['a wrong length', () => flipped(log, frames[1]!.offsetBytes + 8), 'fails its checksum'],
    ['a cut checkpoint', () => log.subarray(0, 100), 'the checkpoint is incomplete'],
    ['an empty file', () => Buffer.alloc(0), 'the checkpoint is incomplete'],
    ['no checkpoint', () => joined(frames.slice(1)), 'is not the beginning of a checkpoint'],
    ['a removed entry', () => joined(frames.toSpliced(-2, 1)), 'does not follow'],
    ['a repeated entry', () => joined([...frames, frames.at(-2)!]), 'does not follow'],
    ['a second checkpoint', () => joined([...frames, frames[0]!]), 'does not follow'],
    ['a forged position', () => withLastHeader(/"sequence":/g, '"sequence":9'), 'with the key'],
    ['a forged list of keepers', () => withLastHeader(/,"n3"/, ''), 'with the key'],
    ['a header that is no JSON', () => withLastHeader(/^/, '?'), 'has no valid header'],
    [
      'a forged body',
      () => joined(frames.with(-1, { ...frames.at(-1)!, body: flipped(frames.at(-1)!.body, 20) })),
      'with the key',
    ],
  ])('refuses a log with %s, unless told to ignore it', async (_, damage, cause) => {
    const archives = withLog(damage())
    await expect(rig.replay({ archives })).rejects.toMatchObject({
      reason: 'damaged-archive',
      message: 'the archive of n1 is damaged or altered',
      details: [expect.stringContaining(cause), expect.stringContaining('--ignore-archive n1')],
    })

    const { store, summary } = await rig.replay({ archives, ignored: ['n1'] })
    expect(summary.archives.map(({ standing }) => standing)).toEqual([
      'Ignored',
      'Newest',
      'Newest',
    ])
    expect(await store.get('userToken/last')).toBeDefined()
  })

  it('takes a log that is cut anywhere in its last entry up to the entry before', async () => {
    for (let length = frames.at(-1)!.offsetBytes + 1; length < log.length; length += 97) {
      const archives = [{ node: 'n1', log: log.subarray(0, length) }]
      const { store, summary } = await rig.replay({ archives, confirmedOff: ['n2', 'n3'] })
      expect(summary.archives[0]).toMatchObject({ standing: 'Newest', isTorn: true })
      expect(await store.get('userToken/second')).toBeDefined()
      expect(await store.get('userToken/last')).toBeUndefined()
    }
  })

  it('takes the longest log', async () => {
    const { store, summary } = await rig.replay({ archives: withLog(joined(frames.slice(0, -1))) })
    expect(summary.archives.map(({ standing }) => standing)).toEqual(['Behind', 'Newest', 'Newest'])
    expect(await store.get('userToken/last')).toBeDefined()
  })

  it('refuses a wrong key', async () => {
    const key = { ...rig.key, secrets: [flipped(rig.key.secrets[0]!, 0)] }
    await expect(rig.replay({ key })).rejects.toMatchObject({ reason: 'wrong-archive-key' })
  })

  it('refuses the log of another cluster', async () => {
    const other = await startRig({ nodes: 1, clusterSeed: 2 })
    await expect(
      rig.replay({ archives: withLog(other.keepers[0]!.disk.read()) }),
    ).rejects.toMatchObject({
      reason: 'archive-of-other-cluster',
      details: expect.arrayContaining([expect.stringContaining(other.key.clusterId)]),
    })
  })

  it('refuses the log of a newer release', async () => {
    const archives = withLog(withLastHeader(/"version":1/, '"version":2'))
    await expect(rig.replay({ archives })).rejects.toMatchObject({ reason: 'newer-records' })
  })

  it('refuses to go without a keeper that is not confirmed off', async () => {
    const archives = withLog(log).slice(0, 2)
    await expect(rig.replay({ archives, confirmedOff: ['n2'] })).rejects.toMatchObject({
      reason: 'missing-keeper',
      details: [expect.stringContaining('--off n3')],
    })

    const { summary } = await rig.replay({ archives, confirmedOff: ['n3'] })
    expect(summary.archives.at(-1)).toEqual({ node: 'n3', standing: 'Missing' })
  })

  it('refuses nodes without any log, and a node that is given twice', async () => {
    const empty = { node: 'n1', log: undefined }
    await expect(rig.replay({ archives: [empty] })).rejects.toMatchObject({ reason: 'no-archive' })
    await expect(rig.replay({ archives: [...withLog(log), empty] })).rejects.toThrow('given twice')
  })

  it('keeps the history of most nodes if a coordinator has run on an older state', async () => {
    const forked = await startRig()
    const [n1, n2, n3] = forked.keepers
    n3!.disconnect()
    const snapshot = forked.disk.clone()
    await commitTokens(forked, 'kept')

    await forked.changeLeader(() => {
      forked.disk.records.clear()
      forked.disk.revision = snapshot.revision
      for (const [key, record] of snapshot.records) forked.disk.records.set(key, record)
    })
    await n3!.connect()
    await commitTokens(forked, 'a', 'b', 'c')

    const before = n1!.disk.read()
    await n1!.connect()
    await forked.clock.run(30_000)
    expect(n1!.disk.read()).toEqual(before)

    const { store, summary } = await forked.replay()
    expect(summary.archives.map(({ standing }) => standing)).toEqual([
      'Newest',
      'Newest',
      'Diverged',
    ])
    expect(await store.get('userToken/kept')).toBeDefined()

    const tie = { ignored: [n2!.node] }
    await expect(forked.replay(tie)).rejects.toMatchObject({ reason: 'diverged-archives' })

    const chosen = await forked.replay({ ...tie, follow: 'n3' })
    expect(await chosen.store.get('userToken/c')).toBeDefined()
    expect(await chosen.store.get('userToken/kept')).toBeUndefined()
  })
})

describe('the key', () => {
  it('is needed to read anything of the records', () => {
    const { state } = rig.term().pipeline
    const secrets = [state.authority.get('ca')!.privateKeyPem, 'userToken', 'ada']
    expect(secrets.filter((secret) => log.includes(`"${secret}`))).toEqual([])
  })

  it('is in a backup, and survives its text form', async () => {
    await using directory = await temporaryDirectory()
    const path = join(directory.path, 'backup')
    await writeBackup(openMemoryStore(rig.disk.clone()), path, rig.clock)

    expect(await readArchiveKeyFromBackup(path)).toEqual(rig.key)
    const parsed = parseArchiveKey(`${formatArchiveKey(rig.key)}\n`, 'file')
    expect((await rig.replay({ key: parsed })).summary.clusterId).toBe(rig.key.clusterId)
    expect(() => parseArchiveKey(formatArchiveKey(rig.key).slice(0, -1), 'key.txt')).toThrow(
      'key.txt is not an archive key',
    )
  })
})
