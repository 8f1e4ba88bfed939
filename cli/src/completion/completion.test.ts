import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import type { Clock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import {
  createFakeCluster,
  type FakeCluster,
  NOW_MS,
  samplePool,
  sampleVolume,
} from '../testing/index.ts'

let cluster: FakeCluster

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())
beforeEach(() => {
  cluster.services = {
    volumes: {
      listVolumes: async ({ nameFilter }) => ({
        volumes: ['data', 'data-2', 'db', 'old-data']
          .filter((name) => name.includes(nameFilter))
          .map((name) => sampleVolume(name)),
        nextPageToken: '',
        resourceVersion: 1n,
      }),
    },
    pools: {
      listStoragePools: async () => ({
        storagePools: [samplePool('local', 'n1'), samplePool('local', 'n2')],
        nextPageToken: '',
        resourceVersion: 1n,
      }),
    },
  }
})

/** What ends the patience with the cluster; a test calls it instead of waiting. */
let giveUp = () => {}
const clock: Clock = {
  now: () => NOW_MS,
  after(_, callback) {
    giveUp = callback
    return { cancel: () => undefined }
  },
}

/** Candidates after these words; the last one is where the cursor stands. */
async function complete(...words: string[]): Promise<string[]> {
  const { stdout, stderr, code } = await cluster.run(['__complete', ...words], { clock })
  expect([stderr, code]).toEqual(['', 0])
  return stdout
    .split('\n')
    .filter(Boolean)
    .map((line) => line.split('\t')[0]!)
}

describe('shell completion', () => {
  it.each<[string, string[]]>([
    ['v', ['vm-snapshot', 'volume', 'vm', 'version']],
    ['volume re', ['replica', 'resolve']],
    ['volume replica a', ['add']],
    ['node remove n1 --lo', ['--lost']],
    ['cluster to', ['token']],
    ['cluster token c', ['create']],
    ['-o json volume sh', ['show']],
    ['volume create data --si', ['--size']],
    ['volume create data --no-', ['--no-wait', '--no-headers']],
    ['pool create p --kind FILE', ['FILE', 'FILE_THIN']],
    ['class create c --kind FILE,FILE_', ['FILE,FILE_THIN']],
    ['class create c --failure-domain-mode=s', ['--failure-domain-mode=same']],
    ['class create c --failure-domain-mode = s', ['same']],
    ['volume list --output =', ['table', 'wide', 'json', 'yaml', 'name', 'csv']],
    ['volume list -o y', ['yaml']],
    ['volume list --where status.ph', ['status.phase=']],
    ['volume list --where status.phase=de', ['status.phase=degraded', 'status.phase=deleting']],
    ['volume list --where status.phase = deg', ['degraded']],
    ['volume list --where=spec.replicas', ['--where=spec.replicas=']],
    ['volume list --where = spec.replicas', ['spec.replicas=']],
    ['completion z', ['zsh']],
    ['node hardware show n1 --section disks,n', ['disks,numa', 'disks,nics']],
    ['nonsense x', []],
    ['volume nonsense', []],
    ['volume show data more', []],
  ])('offers the expected words for the partial command line "%s"', async (line, expected) => {
    expect((await complete(...line.split(' '))).sort()).toEqual([...expected].sort())
  })

  it('offers all commands or subcommands when the current word is empty', async () => {
    expect(await complete('')).toContain('volume')
    expect(await complete('volume', '')).toEqual([
      'list',
      'show',
      'watch',
      'wait',
      'create',
      'metrics',
      'attach',
      'detach',
      'update',
      'clone',
      'adopt',
      'foreign',
      'export',
      'migrate',
      'replica',
      'sync',
      'explain',
      'verify',
      'resolve',
      'protection',
      'label',
      'edit',
      'delete',
    ])
  })

  it('offers the names of existing resources for arguments and flags', async () => {
    expect(await complete('volume', 'show', 'da')).toEqual(['data', 'data-2'])
    expect(await complete('snapshot', 'create', 's', '--volume', 'd')).toContain('db')
    expect(await complete('volume', 'create', 'x', '--pool', '')).toEqual(['local'])
  })

  it('offers files where a path is expected', async () => {
    expect(await complete('cluster', 'backup', 'create', '')).toEqual([':files'])
    expect(await complete('volume', 'list', '--ca', '/et')).toEqual([':files'])
  })

  it('offers nothing if the coordinator hangs, refuses the call or is unreachable', async () => {
    const listVolumes = () => {
      giveUp()
      return new Promise<never>(() => undefined)
    }

    cluster.services = { volumes: { listVolumes } }
    expect(await complete('volume', 'show', '')).toEqual([])
    cluster.services = {}
    expect(await complete('volume', 'show', '')).toEqual([])
    expect(await complete('--server', '127.0.0.1:1', 'volume', 'show', '')).toEqual([])
  })
})

describe('the bash completion script', () => {
  const runner = createLocalRunner()
  let directory: string

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'keelson-bash-'))
    const { stdout } = await cluster.run('completion bash')
    await writeFile(join(directory, 'script'), stdout)

    // A program that plays keelson: it prints its words back, or a canned answer.
    const stub = [
      '#!/bin/sh',
      '[ "$2" = files ] && { echo :files; exit; }',
      'shift; printf "%s\\tx\\n" "$@"',
    ]

    await writeFile(join(directory, 'keelson'), stub.join('\n'))
    await chmod(join(directory, 'keelson'), 0o755)
  })
  afterAll(() => rm(directory, { recursive: true, force: true }))

  async function bash(...words: string[]): Promise<string[]> {
    const script = [
      `cd ${directory} && source ./script && COMP_CWORD=$(($# - 1)) && COMP_WORDS=("$@")`,
      // biome-ignore lint/suspicious/noTemplateCurlyInString: it is bash's.
      '_keelson 2>/dev/null; printf "%s\\n" "${COMPREPLY[@]}"',
    ].join('\n')

    const args = ['-c', script, 'bash', './keelson', ...words]
    const { stdout } = await runner.run({ file: 'bash', args, timeoutMs: 300_000 })
    return stdout.trimEnd().split('\n')
  }

  it('passes the words up to the cursor to the CLI, including words with spaces and empty words', async () => {
    expect(await bash('volume', 'a b', '')).toEqual(['volume', 'a b'])
    expect(await bash('volume', 'show', 'da')).toEqual(['volume', 'show', 'da'])
  })

  it('completes file names itself when the CLI answers ":files"', async () => {
    expect(await bash('files', 'scr')).toEqual(['script'])
    expect(await bash('files', 'nothing-of-the-kind')).toEqual([''])
  })
})

describe('completion scripts', () => {
  it.each(['bash', 'zsh', 'fish'])(
    'the script for %s calls the hidden __complete command',
    async (shell) => {
      const { code, stdout } = await cluster.run(`completion ${shell}`)
      expect(code).toBe(0)
      expect(stdout).toContain('__complete')
    },
  )

  it('an unknown shell is a usage error', async () => {
    const { code, stderr } = await cluster.run('completion tcsh')
    expect([code, stderr]).toEqual([2, expect.stringContaining('bash, zsh, fish')])
  })
})
