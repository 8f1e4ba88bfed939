/** Serves a version's stored data in isolation, with the clock almost stopped. */

import { join } from 'node:path'
import { createLogger } from '@keelson/shared/logging'
import { PREVIOUS_RELEASE } from '@keelson/shared/model'
import { createAuthority, createUserToken } from '@keelson/shared/pki'
import { type Clock, systemClock, systemRng } from '@keelson/shared/runtime'
import { openDataDirectory, parseInvocation } from '../../coordinator/src/config/index.ts'
import type { startCoordinator } from '../../coordinator/src/server/coordinator.ts'
import { openLmdbStore, readAll, type Store } from '../../coordinator/src/store/index.ts'

/** A coordinator, and how to ask it. */
export interface Served extends AsyncDisposable {
  readonly server: string
  readonly authorityPem: string
  /** Of an admin. */
  readonly token: string
}

/** Slows the clock, so that tests need not finish before absent nodes go offline after 15 s. */
const SLOWER = 100

/**
 * Starts a coordinator, of whatever version, on a data directory. It gets an authority of today,
 * and times as if it had been made just now, so that it does not matter when that was.
 */
export async function serveStored(
  start: typeof startCoordinator,
  dataDirectory: string,
): Promise<Served> {
  const clock = slowed(systemClock)
  const authority = await createAuthority({ clock, rng: systemRng, name: 'Sample' })
  const token = createUserToken(systemRng)
  const admin = { id: token.id, user: 'sample', role: 'admin', createdAt: clock.now() }
  const store = await openLmdbStore({ directory: join(dataDirectory, 'store'), create: false })
  await moveToNow(store, clock.now())

  const put = (key: string, record: object) =>
    ({ type: 'put', key, value: JSON.stringify({ v: 1, r: record }) }) as const

  await store.commit({
    guards: [],
    operations: [
      put('authority/ca', authority),
      put(`userToken/${token.id}`, { ...admin, secretSha256: token.secretHash }),
    ],
  })
  await store.close()

  const data = await openDataDirectory(dataDirectory)
  const invocation = parseInvocation(['run', '--data', dataDirectory, '--listen', '127.0.0.1:0'])
  if (invocation.command !== 'run') throw new Error('not a run')

  const log = createLogger({ process: 'coordinator', level: 'error' })
  const { options } = invocation
  const parts = { clock, rng: systemRng, log, version: '', startedAt: clock.now() }
  const coordinator = await start({ options, data, ...parts })
  return {
    server: `127.0.0.1:${coordinator.port}`,
    authorityPem: authority.certificatePem,
    token: token.text,
    [Symbol.asyncDispose]: () => coordinator.stop(),
  }
}

const DAY_MS = 86_400_000
const RECORDS_AT_ONCE = 100

/**
 * Shifts the times within a day of the newest event to now, and all times of schedules, so that
 * nothing has expired or become due since the recording. Agents count as upgraded, so that their
 * nodes take new work.
 */
async function moveToNow(store: Store, now: number): Promise<void> {
  const { records } = await readAll(store, '')
  const newest = records.findLast(({ key }) => key.startsWith('event/'))
  const madeAt = JSON.parse(newest?.value ?? '').r.time

  const moved = (key: string, text: string) => {
    const time = Number(text)
    const isShifted = key.startsWith('schedule/') || Math.abs(time - madeAt) < DAY_MS
    return isShifted ? String(time - madeAt + now) : text
  }

  const operations = records.map(({ key, value }) => ({
    type: 'put' as const,
    key,
    value: value
      .replaceAll(/(?<=[:[,])\d{13}(?=[\],}])/g, (time) => moved(key, time))
      .replace(/(?<="agentVersion":")[\d.]+/, PREVIOUS_RELEASE.version),
  }))

  for (let at = 0; at < operations.length; at += RECORDS_AT_ONCE) {
    await store.commit({ guards: [], operations: operations.slice(at, at + RECORDS_AT_ONCE) })
  }
}

function slowed(clock: Clock): Clock {
  const begin = clock.now()
  return {
    now: () => begin + Math.floor((clock.now() - begin) / SLOWER),
    after: (delayMs, callback) => clock.after(delayMs * SLOWER, callback),
  }
}
