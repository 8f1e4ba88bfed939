import { mkdtemp, readdir, rm, stat } from 'node:fs/promises'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { createConfigFiles, writeHostInclude } from './config-files.ts'
import { renderResource } from './render.ts'
import { configFixture, peerFixture } from './testing.ts'
import { createDrbdTools } from './tools.ts'
import { profileOf } from './versions.ts'

const runner = createLocalRunner()
const profile = profileOf('9.2.19', '9.22.0')
const render = (options: Readonly<Record<string, string>>) =>
  renderResource(configFixture(1, {}, { options }), {
    profile,
    hostName: hostname(),
    twoPrimaries: false,
  })

describe('DRBD configuration files', () => {
  let directory: string
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'keelson-drbd-'))
  })
  afterEach(() => rm(directory, { recursive: true }))

  const open = () => createConfigFiles(directory, createDrbdTools(runner))

  it('are accepted by drbdadm, and readable only by their owner', async () => {
    const files = open()
    const text = render({ 'net.ping-int': '5' })
    await files.check('data', text)
    await files.write('data', text)
    expect(await files.read('data')).toBe(text)

    for (const file of await readdir(directory)) {
      expect((await stat(join(directory, file))).mode & 0o777).toBe(0o600)
    }

    const args = ['-c', files.pathOf('data'), 'sh-resources']
    const { stdout } = await runner.run({ file: 'drbdadm', args, timeoutMs: 300_000 })
    expect(stdout.trim()).toBe('data')
    await files.remove('data')
    expect(await readdir(directory)).toEqual(['disconnected.sh'])
  })

  it('name a handler for three replicas that drbdadm accepts and the shell can parse', async () => {
    const files = open()
    const { handlerScript } = files
    const context = { profile, hostName: hostname(), twoPrimaries: false, handlerScript }
    const peers = [peerFixture(1), { ...peerFixture(2), role: 'Diskful' } as const]
    const text = renderResource(configFixture(2, {}, { peers }), context)
    expect(text).toContain(`disconnected "sh '${handlerScript}' 3";`)

    await files.check('data', text)
    await files.write('data', text)
    await runner.run({ file: 'sh', args: ['-n', handlerScript], timeoutMs: 300_000 })
  })

  it('can be batched into one file that includes only the named resources', async () => {
    const files = open()
    for (const [index, name] of ['data', 'logs', 'more'].entries()) {
      const numbers = { minor: 1000 + index, port: 7000 + index }
      const peers = [{ ...peerFixture(1), ...numbers }]
      const config = configFixture(1, { name, ...numbers, disk: `/dev/vg/${name}` }, { peers })
      const context = { profile, hostName: hostname(), twoPrimaries: false }
      await files.write(name, renderResource(config, context))
    }

    const args = ['-c', await files.writeBatch(['data', 'logs']), 'sh-resources']
    const { stdout } = await runner.run({ file: 'drbdadm', args, timeoutMs: 300_000 })
    expect(stdout.trim().split(/\s+/).sort()).toEqual(['data', 'logs'])
  })

  it.each([
    ['unknown option', { 'net.no-such-option': '1' }, /no-such-option/],
    ['invalid value', { 'net.ping-int': 'soon' }, /soon/],
    ['out of range', { 'net.ping-int': '100000' }, /ping-int/],
  ])(
    "are rejected with drbdadm's error message if a user option is bad: %s",
    async (_, options, reason) => {
      const error = await open()
        .check('data', render(options))
        .catch((refusal) => refusal)

      expect(error).toMatchObject({ code: 'INVALID_ARGUMENT' })
      expect(error.details.join('\n')).toMatch(reason)
      expect(error.details.join('\n')).not.toContain('a-secret')
      expect(await readdir(directory)).toEqual([])
    },
  )

  it.each([
    { 'net.after-sb-0pri': 'discard-zero-changes' },
    { 'handlers.split-brain': '/bin/true' },
    { 'net.ping-int': '5; }' },
  ])('cannot be rendered with the reserved or malformed option %j', (options) => {
    expect(() => render(options)).toThrow(/replication option/)
  })

  it("get an include file for the host's own drbdadm, and a warning is returned if that file cannot be written", async () => {
    const path = join(directory, 'keelson.res')
    expect(await writeHostInclude(path, directory)).toBe(undefined)
    const problem = await writeHostInclude(join(directory, 'no', 'such', 'place'), directory)
    expect(problem).toMatch(/cannot be written/)
  })
})
