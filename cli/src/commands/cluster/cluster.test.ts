import { readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ClusterStatus } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { CREATED, createFakeCluster, type FakeCluster, NOW_MS } from '../../testing/index.ts'

let cluster: FakeCluster
const clock = { now: () => NOW_MS, after: () => ({ cancel: () => undefined }) }

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())

describe('cluster status', () => {
  it('shows problems first, and adds control plane details in wide output', async () => {
    const status = ClusterStatus.fromPartial({
      clusterId: 'c1',
      version: '0.1.0',
      storeEngine: 'lmdb',
      revision: 42n,
      startMs: 850,
      storeSizeBytes: 4096n,
      servingSince: CREATED,
      leader: 'c2:7443',
      coordinators: [
        { address: 'c1:7443', version: '0.1.0', revision: 40n },
        { address: 'c2:7443', version: '0.1.0', revision: 42n },
        { address: 'c3:7443', version: '0.1.0' },
      ],
      counts: { volumes: 3n, 'nodes.online': 2n },
      controllers: [{ name: 'volume-phase', passes: 9n, lastError: 'no' }, { name: 'healing' }],
      findings: [
        {
          reason: 'HostOffline',
          urgency: 1,
          summary: 'n1 is offline',
          command: 'keelson node show n1',
        },
        { reason: 'CoordinatorDown', summary: 'Coordinator c4 is down', causedBy: 'HostOffline' },
      ],
    })

    cluster.services = { cluster: { getClusterStatus: async () => ({ status }) } }
    expect((await cluster.run('cluster status', { clock })).stdout.split('\n')).toEqual([
      'Needs attention:',
      '  now   n1 is offline',
      '        Coordinator c4 is down',
      '        $ keelson node show n1',
      'Cluster:        c1',
      'Version:        0.1.0',
      'Leader:         c2:7443',
      expect.stringMatching(/^Serving since: {2}\d/),
      'Coordinators:   3 of 3 running',
      'Store:          lmdb, revision 42, 4KiB',
      'Last backup:    none is known',
      'Counts:',
      '  nodes.online: 2',
      '  volumes: 3',
      '',
    ])

    const { stdout } = await cluster.run('cluster status -o wide', { clock })
    expect(stdout).toContain('Store:          lmdb, revision 42, 4KiB\n')
    expect(stdout).toContain('Last backup:    none is known\n')
    expect(stdout).toMatch(/\n {2}c1:7443 +standby +0.1.0 +0 +2 +-\n/)
    expect(stdout).toMatch(/\n {2}c2:7443 +leader +0.1.0 +0 +- +-\n/)
    expect(stdout).toMatch(/\n {2}c3:7443 +standby +0.1.0 +0 +all +-\n/)
    expect(stdout).toMatch(/\n {2}volume-phase +9 +- +0s +no\n/)
    expect(stdout).toContain('healing')
  })
})

describe('cluster verify', () => {
  const verified = (violations: { rule: string; subject: string; message: string }[]) => {
    cluster.services = {
      cluster: {
        verifyCluster: async () => ({ violations, recordsChecked: 7n, resourceVersion: 42n }),
      },
    }
  }

  it('exits with 0 when no consistency check fails', async () => {
    verified([])
    expect(await cluster.run('cluster verify')).toEqual({
      code: 0,
      stdout: 'sound: 7 records checked at revision 42\n',
      stderr: '',
    })

    const { stdout } = await cluster.run('cluster verify -o json')
    expect(JSON.parse(stdout)).toMatchObject({ violations: [], recordsChecked: '7' })
  })

  it('exits with 1 and lists the violations when a consistency check fails', async () => {
    verified([{ rule: 'minor-unique', subject: 'volume/data', message: 'n1: minor 1000 twice' }])
    const { code, stdout, stderr } = await cluster.run('cluster verify')
    expect(code).toBe(1)
    expect(stdout).toContain('minor-unique  volume/data  n1: minor 1000 twice')
    expect(stderr).toContain('error: 1 consistency checks failed\n  7 records checked')
  })
})

describe('cluster backup create', () => {
  const sending = (...pieces: (string | KeelsonError)[]) => {
    cluster.services = {
      cluster: {
        async *backupCluster() {
          for (const piece of pieces) {
            if (piece instanceof KeelsonError) throw piece

            yield { data: Buffer.from(piece), resourceVersion: 42n }
          }
        },
      },
    }
  }

  const path = (name: string) => join(cluster.directory, name)

  it('writes all chunks to a file that only its owner can read', async () => {
    sending('one ', 'two')
    const { code, stdout } = await cluster.run('cluster backup create whole.backup')
    expect([code, stdout]).toEqual([0, 'whole.backup written: 7B (7 bytes), revision 42\n'])
    expect(await readFile(path('whole.backup'), 'utf8')).toBe('one two')
    expect((await stat(path('whole.backup'))).mode & 0o777).toBe(0o600)
  })

  it('overwrites an existing backup file only with --force', async () => {
    await writeFile(path('old.backup'), 'old')
    sending('new')
    expect((await cluster.run('cluster backup create old.backup')).code).toBe(6)
    expect(await readFile(path('old.backup'), 'utf8')).toBe('old')
    expect((await cluster.run('cluster backup create old.backup --force')).code).toBe(0)
    expect(await readFile(path('old.backup'), 'utf8')).toBe('new')
  })

  it.each([
    ['breaks off', ['one ', new KeelsonError('INTERNAL', 'disk error')], 'disk error'],
    ['is empty', [], 'empty backup'],
  ])(
    'keeps the old file and leaves no partial file when the stream %s',
    async (_, pieces, message) => {
      await writeFile(path('kept.backup'), 'kept')
      sending(...pieces)

      const { code, stderr } = await cluster.run('cluster backup create kept.backup --force')
      expect([code, stderr]).toEqual([1, expect.stringContaining(message)])
      expect(await readFile(path('kept.backup'), 'utf8')).toBe('kept')
      await expect(stat(path('kept.backup.partial'))).rejects.toThrow('ENOENT')
    },
  )

  it('reports a file that cannot be written', async () => {
    sending('x')
    const { code, stderr } = await cluster.run('cluster backup create nowhere/x.backup')
    expect([code, stderr]).toEqual([1, expect.stringContaining('cannot write nowhere/x.backup')])
  })
})

describe('cluster restore', () => {
  it('with --data and without the launcher, prints the command to run instead', async () => {
    const { code, stderr } = await cluster.run('cluster restore /b --data /d')
    expect([code, stderr]).toEqual([
      1,
      expect.stringContaining('keelson-coordinator restore --data /d /b'),
    ])
  })

  it.each([
    ['keelson.backup', 'name the servers as ssh://HOST'],
    ['ssh://127.0.0.1:1 one.backup two.backup', 'at most one backup'],
    ['ssh://127.0.0.1:1 /missing.backup', '/missing.backup does not exist'],
    ['ssh://127.0.0.1:1 --without-archive', 'needs a backup'],
  ])('refuses "%s" before it logs in', async (words, problem) => {
    const { code, stderr } = await cluster.run(`cluster restore ${words}`)
    expect([code, stderr]).toEqual([2, expect.stringContaining(problem)])
  })
})
