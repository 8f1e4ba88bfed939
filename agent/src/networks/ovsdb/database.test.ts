import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { seededRng, systemClock } from '@keelson/shared/runtime'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { createTestSwitch, type TestSwitch } from '../bridges/switch-fixture.ts'
import { type OvsDatabase, openOvsDatabase } from './database.ts'
import { mapOf } from './values.ts'

let database: OvsDatabase | undefined

function open(path: string): OvsDatabase {
  database = openOvsDatabase({
    path,
    name: 'Open_vSwitch',
    columns: { Open_vSwitch: ['external_ids'] },
    clock: systemClock,
    rng: seededRng(1),
    onChange: () => undefined,
  })

  return database
}

afterEach(() => database?.stop())

describe('the client of a real ovsdb-server', () => {
  let host: TestSwitch
  beforeAll(async () => {
    host = await createTestSwitch()
    await host.start('server')
    host.vsctl('--no-wait', 'init')
  })
  afterAll(() => host.stop())

  const row = { op: 'update', table: 'Open_vSwitch', where: [] }
  const marks = (db: OvsDatabase) => [...(db.tables()?.get('Open_vSwitch')?.values() ?? [])]
  const marked = (value: string) => [{ external_ids: mapOf({ mark: value }) }]

  it('sees external changes, and its own changes as soon as they are acknowledged', async () => {
    const db = open(host.socket)
    host.vsctl('--no-wait', 'set', 'Open_vSwitch', '.', 'external_ids:mark=theirs')
    await expect.poll(() => marks(db)).toEqual(marked('theirs'))
    await db.transact([{ ...row, row: { external_ids: mapOf({ mark: 'ours' }) } }])
    expect(marks(db)).toEqual(marked('ours'))
  })

  it('applies nothing of a transaction in which one operation fails', async () => {
    const db = open(host.socket)
    await db.tried

    const before = marks(db)
    const change = { ...row, row: { external_ids: mapOf({ mark: 'half' }) } }
    const columns = ['external_ids']
    const guard = { op: 'wait', table: 'Open_vSwitch', where: [], columns, until: '==', rows: [] }
    const code = (value: string) => expect.objectContaining({ code: value })
    await expect(db.transact([change, { ...guard, timeout: 0 }])).rejects.toEqual(code('ABORTED'))

    const wrong = { ...row, row: { no_such_column: 1 } }
    await expect(db.transact([change, wrong])).rejects.toEqual(code('FAILED_PRECONDITION'))
    expect(marks(db)).toEqual(before)
    await host.kill('server')
    await expect(db.transact([change])).rejects.toEqual(code('UNAVAILABLE'))
  })
})

describe('the client of a fake ovsdb-server', () => {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-ovsdb-'))
  const path = join(directory, 'db.sock')
  const server = createServer()
  beforeAll(() => once(server.listen(path), 'listening'))
  afterAll(() => {
    server.close()
    rmSync(directory, { recursive: true })
  })

  const connection = async () => (await once(server, 'connection'))[0] as Socket
  const heard = async (socket: Socket) => JSON.parse(String((await once(socket, 'data'))[0]))

  it('handles the initial contents and an update that arrive in one chunk', async () => {
    const next = connection()
    const db = open(path)
    const socket = await next
    const { id } = await heard(socket)
    const rows = (mark: string) => ({ Open_vSwitch: { a: { new: { external_ids: mark } } } })
    const whole = { id, result: rows('old'), error: null }
    const change = { id: null, method: 'update', params: [null, rows('new')] }
    socket.write(JSON.stringify(whole) + JSON.stringify(change))
    await db.tried
    expect(db.tables()?.get('Open_vSwitch')?.get('a')).toEqual({ external_ids: 'new' })
  })

  it('answers echo requests, and disconnects after a malformed message', async () => {
    const first = connection()
    const db = open(path)
    const socket = await first
    const { id, method } = await heard(socket)
    expect(method).toBe('monitor')
    socket.write(JSON.stringify({ id, result: {}, error: null }))
    socket.write(JSON.stringify({ id: 'probe', method: 'echo', params: [7] }))
    expect(await heard(socket)).toEqual({ id: 'probe', result: [7], error: null })
    expect(db.tables()?.size).toBe(0)

    const second = connection()
    socket.write('{rubbish}')
    await once(socket, 'close')
    expect(db.tables()).toBeUndefined()
    expect((await heard(await second)).method).toBe('monitor')
  })
})
