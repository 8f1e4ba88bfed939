import { Backup } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { keyOfApp, planRecovery, type RecoveryOptions } from './recovery-plan.ts'

const DELETED = { sourceDeletedAt: new Date(9) }

/** A backup of volume "data", or of the VM `name` that has it as a disk. */
function backup(name: string, time: number, status = {}): Backup {
  return Backup.fromJSON({
    meta: { name, createdAt: new Date(time) },
    spec: name.startsWith('vm') ? { virtualMachine: name } : { volume: 'data' },
    status: { phase: 'BACKUP_PHASE_READY', disks: [{ volume: 'data' }], ...status },
  })
}

function plan(backups: Backup[], options: Partial<RecoveryOptions> = {}): readonly string[] {
  return planRecovery(backups, new Set(), { includeDeleted: false, ...options }).backups
}

it.each<[string, Backup[], Partial<RecoveryOptions>, string[]]>([
  ['a VM was deleted', [backup('vm', 1, DELETED), backup('own', 2)], {}, ['own']],
  [
    'a VM was deleted, but deleted VMs are requested',
    [backup('vm', 1, DELETED)],
    { includeDeleted: true },
    ['vm'],
  ],
  [
    'a VM backup is newer than the volume backup',
    [backup('vm1', 1), backup('own', 2), backup('vm2', 3)],
    {},
    ['vm2', 'vm1'],
  ],
  ['the user prefers VM backups', [backup('vm', 1), backup('own', 2)], { prefer: 'vm' }, ['vm']],
  [
    'the user prefers volume backups',
    [backup('vm', 1), backup('own', 2)],
    { prefer: 'volume' },
    ['own', 'vm'],
  ],
  ['the newest backup is damaged', [backup('a', 1), backup('b', 2, { damaged: true })], {}, ['a']],
  [
    'the newest backup has a wrong creation date',
    [backup('a', 7), backup('b', 2, { orderedAt: new Date(8) })],
    {},
    ['b'],
  ],
])(
  'the recovery plan chooses the expected backups to restore when %s',
  (_, backups, options, expected) => {
    expect(plan(backups, options)).toEqual(expected)
  },
)

it("recovery planning fails if the plan would miss a volume's newest data, or would restore nothing", () => {
  expect(() => plan([backup('vm', 1), backup('own', 2)])).toThrow('newest data')
  expect(() => plan([backup('own', 1), backup('vm', 2, DELETED)])).toThrow('newest data')
  expect(() => plan([backup('own', 1, DELETED)])).toThrow('were deleted')
})

it('restores the newest backup of each missing app, unless it would come back empty', () => {
  const ofApp = (app: string, time: number, status = {}) =>
    Backup.fromJSON({
      meta: { name: `${app}-${time}`, createdAt: new Date(time) },
      spec: { app: `tenant-shop/Postgres/${app}` },
      status: { phase: 'BACKUP_PHASE_READY', ...status },
    })

  const backups = [
    ofApp('db', 1),
    ofApp('db', 2),
    ofApp('up', 3),
    ofApp('q', 4, { lacksData: true }),
  ]

  const existing = new Set([keyOfApp('tenant-shop/Postgres/up')])

  expect(planRecovery(backups, existing, { includeDeleted: false })).toEqual({
    backups: ['db-2'],
    warnings: [expect.stringContaining('for an empty app: keelson backup restore q-4')],
  })
})
