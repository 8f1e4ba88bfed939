import { existsSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { readContextToken, writeContext } from './cli-context.ts'
import { openDataDirectory } from './data-directory.ts'
import { parseInvocation } from './options.ts'

let directory: string
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'keelson-config-'))
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

const modeOf = (path: string) => (statSync(path).mode & 0o777).toString(8)

describe('the command line', () => {
  it('defaults to a local store directory and the loopback address', () => {
    expect(parseInvocation(['run', '--data', '/d'])).toEqual({
      command: 'run',
      options: {
        dataDirectory: '/d',
        listen: '127.0.0.1:7443',
        metricsListen: '',
        node: '',
        auditDays: 90,
        tenantRateLimit: 200,
        anonymousRateLimit: 50,
        spreadFromNodes: 1_000,
        advertise: [],
        servers: [],
        cliContext: '',
        logLevel: 'info',
        logPretty: false,
        checked: false,
      },
    })
    expect(parseInvocation(['--data', '/d'])).toMatchObject({ command: 'run' })
    const flags = ['--listen', '[::]:0', '--advertise', 'a', '--advertise', 'b', '--check']
    expect(parseInvocation(['run', '--data', '/d', ...flags])).toMatchObject({
      options: { listen: '[::]:0', advertise: ['a', 'b'], checked: true },
    })
  })

  it.each([
    ['9444', '127.0.0.1:9444'],
    ['0.0.0.0:9444', '0.0.0.0:9444'],
  ])('turns --metrics-listen %s into the listen address %s', (given, metricsListen) => {
    const invocation = parseInvocation(['--data', '/d', '--metrics-listen', given])
    expect(invocation).toMatchObject({ options: { metricsListen } })
  })

  it('accepts a shared etcd as the store', () => {
    const tls = ['--store-ca', 'ca', '--store-cert', 'cert', '--store-key', 'key']
    const user = ['--store-user', 'keelson', '--store-password-file', 'word']
    const url = 'etcd://10.0.0.1:2379,[::1]:2379/racks/a/'
    expect(parseInvocation(['--data', '/d', '--store', url, ...tls, ...user])).toMatchObject({
      options: {
        etcd: {
          endpoints: ['10.0.0.1:2379', '[::1]:2379'],
          prefix: '/racks/a',
          tls: { authorityFile: 'ca', certificateFile: 'cert', keyFile: 'key' },
          user: { name: 'keelson', passwordFile: 'word' },
        },
      },
    })
  })

  const others: [args: string[], invocation: object][] = [
    [['--help'], { command: 'help' }],
    [['-h'], { command: 'help' }],
    [['--version'], { command: 'version' }],
    [
      ['restore', '--data', '/d', 'file'],
      { command: 'restore', dataDirectory: '/d', file: 'file' },
    ],
  ]

  it.each(others)('accepts the arguments %j', (args, invocation) => {
    expect(parseInvocation(args)).toEqual(invocation)
  })

  const bad: [args: string[], message: string][] = [
    [[], '--data is missing'],
    [['run'], '--data is missing'],
    [['walk', '--data', '/d'], 'unknown command "walk"'],
    [['run', '--data', '/d', 'extra'], 'unexpected "extra"'],
    [['restore', '--data', '/d'], 'restore takes one backup file'],
    [['restore', '--data', '/d', 'a', 'b'], 'restore takes one backup file'],
    [['--data', '/d', '--listen', 'localhost'], '--listen "localhost" is not HOST:PORT'],
    [['--data', '/d', '--listen', ':70000'], 'is not HOST:PORT'],
    [['--data', '/d', '--store', 'lmdb:/x'], '--store "lmdb:/x" is not etcd://HOST:PORT'],
    [['--data', '/d', '--store', 'etcd://host'], '--store "etcd://host" is not etcd://HOST:PORT'],
    [['--data', '/d', '--store-ca', 'file'], '--store "" is not etcd://HOST:PORT'],
    [['--data', '/d', '--store', 'etcd://h:1', '--store-key', 'k'], 'must be used together'],
    [['--data', '/d', '--store', 'etcd://h:1', '--store-user', 'u'], 'needs --store-password'],
    [['--data', '/d', '--log-level', 'loud'], '--log-level "loud" is not one of trace'],
    [['--data', '/d', '--colour'], '--colour'],
  ]

  it.each(bad)('refuses the arguments %j', (args, message) => {
    expect(() => parseInvocation(args)).toThrow(
      expect.objectContaining({ code: 'INVALID_ARGUMENT' }),
    )
    expect(() => parseInvocation(args)).toThrow(message)
  })
})

describe('a data directory', () => {
  it('is accessible only to its owner, and locked by one coordinator', async () => {
    const path = join(directory, 'deep', 'data')
    const data = await openDataDirectory(path)
    expect(modeOf(path)).toBe('700')
    await data.close()

    const again = await openDataDirectory(path)
    await again.close()
  })

  it('records which cluster it belongs to', async () => {
    const first = await openDataDirectory(directory)
    expect(first.clusterId).toBeUndefined()
    await first.remember('c1')
    expect(first.clusterId).toBe('c1')
    await first.close()

    const second = await openDataDirectory(directory)
    expect(second.clusterId).toBe('c1')
    await second.close()
  })

  it('moves the existing store to a timestamped path before a restore, and fails if that path already exists', async () => {
    const data = await openDataDirectory(directory)
    const now = Date.UTC(2026, 0, 2, 3, 4, 5)
    expect(await data.setStoreAside(now)).toBeUndefined()
    mkdirSync(data.storePath)
    writeFileSync(join(data.storePath, 'data'), 'precious')

    const aside = await data.setStoreAside(now)
    expect(aside).toBe(`${data.storePath}.before-restore-2026-01-02T030405000Z`)
    expect([existsSync(data.storePath), existsSync(join(aside!, 'data'))]).toEqual([false, true])
    mkdirSync(data.storePath)
    await expect(data.setStoreAside(now)).rejects.toMatchObject({ code: 'ALREADY_EXISTS' })
    await data.close()
  })
})

describe('the CLI context file of the first user', () => {
  it('is readable only by its owner, and its token can be read back', async () => {
    const path = join(directory, 'new', 'config.yaml')
    expect(await readContextToken(path)).toBeUndefined()
    await writeContext(path, { servers: ['127.0.0.1:1'], authority: 'PEM', token: 'a token' })
    expect(modeOf(path)).toBe('600')
    expect(await readContextToken(path)).toBe('a token')
  })

  it.each(['', 'contexts: []', 'contexts:\n  - name: other\n    token: x', 'a: 1'])(
    'yields no token if its content is %j',
    async (text) => {
      const path = join(directory, 'config.yaml')
      writeFileSync(path, text)
      expect(await readContextToken(path)).toBeUndefined()
    },
  )
})
