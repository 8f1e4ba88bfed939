/** The driver's background work, with a kernel that is slow to report its state. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { Command } from '@keelson/shared/exec'
import { createFakeClock } from '@keelson/shared/testing'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { newRecord } from './context.ts'
import { createDrbdDriver } from './drbd-driver.ts'
import { openRecords } from './records.ts'
import { configFixture } from './testing.ts'
import { profileOf } from './versions.ts'

const SUSPENDED = 'exists resource name:data role:Primary suspended:user'

let stateDirectory: string
beforeEach(async () => {
  stateDirectory = await mkdtemp(join(tmpdir(), 'keelson-drbd-'))
})
afterEach(() => rm(stateDirectory, { recursive: true }))

/** A driver that is following the kernel's events, but has received none yet. */
async function beginDriver(
  answer: () => Promise<void> = async () => undefined,
  moduleVersion = '8.4.11',
) {
  const clock = createFakeClock()
  const commands: string[] = []
  const following = Promise.withResolvers<(line: string) => void>()
  const ended = Promise.withResolvers<KeelsonError>()
  const driver = createDrbdDriver({
    runner: {
      async run({ file, args }: Command) {
        commands.push([file, ...args].join(' '))
        await answer()
        return {
          stdout: args[0] === 'events2' ? SUSPENDED : '',
          stderr: '',
          exitCode: 0,
          durationMs: 0,
        }
      },
    },
    stateDirectory,
    deviceDirectory: stateDirectory,
    clock,
    host: {
      name: 'n1',
      prepare: async () => profileOf(moduleVersion, '9.22.0'),
      readLinkSpeeds: async () => new Map(),
      findHolders: async () => [],
      async follow(_args, onLine) {
        following.resolve(onLine)
        const stop = () => ended.resolve(new KeelsonError('UNAVAILABLE', 'told to end'))
        return { ended: ended.promise, stop }
      },
    },
  })

  return { clock, commands, driver, tell: await following.promise }
}

it('resumes I/O that a killed agent left suspended, even if the kernel is slow to report its state', async () => {
  await (await openRecords(stateDirectory)).save(newRecord(configFixture()))
  const { clock, commands, driver, tell } = await beginDriver()
  await clock.advance(60_000)

  const { stop } = await driver
  expect(commands).toEqual([])
  tell(SUSPENDED)
  tell('exists -')
  await clock.settle()
  expect(commands).toEqual([
    'drbdsetup events2 --now --statistics data',
    'drbdsetup resume-io 1000',
  ])
  await stop()
})

it('a stopped driver runs no more DRBD commands, even if dual-primary mode expires during the stop', async () => {
  const record = { ...newRecord(configFixture()), twoPrimariesUntil: 1 }
  await (await openRecords(stateDirectory)).save(record)
  await writeFile(join(stateDirectory, 'data.res'), 'resource data {}\n')

  const tool = Promise.withResolvers<void>()
  const { clock, commands, driver, tell } = await beginDriver(() => tool.promise)
  tell('exists -')

  const { stop } = await driver
  await clock.advance(1)
  await expect.poll(() => commands).not.toEqual([])

  const stopped = stop()
  tool.reject(new KeelsonError('FAILED_PRECONDITION', 'both are still primary'))
  await stopped
  await clock.settle()
  expect(clock.nextTimerAt()).toBeUndefined()
})

it.each([
  ['connects again', ['Unconnected', 'Connecting'], 'Connecting'],
  ['refuses the peer', [], 'StandAlone'],
])(
  'reports a stuck peer as Connecting while the agent reconnects it, and its real state once DRBD %s',
  async (_, next, last) => {
    const peers = [{ node: 'n2', nodeId: 1 }]
    await (await openRecords(stateDirectory)).save({ ...newRecord(configFixture()), peers })

    const { clock, commands, driver, tell } = await beginDriver(undefined, '9.3.3')
    const connection = 'connection name:data peer-node-id:1 conn-name:n2 connection:'
    tell('exists resource name:data role:Secondary suspended:no')
    tell(`exists ${connection}Timeout`)
    tell('exists -')

    const { list, stop } = await driver
    const reported = () => list()?.get('volume-a')?.peers[0]?.connection

    await clock.advance(65_000)
    expect(commands.at(-1)).toBe('drbdsetup disconnect data 1 --force=yes')
    tell(`change ${connection}StandAlone`)
    await clock.settle()
    expect(commands.at(-1)).toBe('drbdsetup connect data 1')
    expect(reported()).toBe('Connecting')

    for (const state of next) tell(`change ${connection}${state}`)
    await clock.advance(3_000)
    expect(reported()).toBe(last)
    await stop()
  },
)
