/** `keelson backup assign`: give a tenant the backups of another cluster's or a deleted tenant. */
import { AssignBackupResponse, type Backup, BackupServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { plural } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { listAll, runForEachResource } from '../../noun/index.ts'
import { outcomeView } from '../../resource/index.ts'
import {
  defineVerb,
  mutationFlags,
  optionalArgument,
  type Session,
  text,
  toggle,
} from '../../verb/index.ts'

/** Stands for the UID in the backups of early releases, which recorded none. */
const NO_UID = 'none'

/** `backup assign`. */
export const assign = defineVerb({
  name: 'assign',
  summary: "give a tenant the backups of another cluster's or a deleted tenant",
  description:
    'A scan gives a backup to a tenant only if that very tenant made it. All others belong to ' +
    'the administrator, and "backup show" names their former tenant. The new owner can restore ' +
    'and delete them.',
  args: { name: optionalArgument('name of the backup', 'backup') },
  flags: {
    tenant: text('name', 'the new owner', { complete: 'tenant' }),
    all: toggle('assign all backups of one former tenant'),
    from: text('name', 'with --all, the name of the former tenant (default: as --tenant)'),
    fromUid: text('uid', 'with --all, its UID, if several tenants had that name'),
    ...mutationFlags,
  },
  examples: [
    'backup assign --all --tenant shop --dry-run',
    'backup assign old-monday --tenant shop',
  ],
  async run({ args: { name }, flags: { all, dryRun, from, fromUid, tenant }, session }) {
    if (!tenant) throw usageError('name the new owner with --tenant')
    if (all === (name !== undefined)) throw usageError('name a backup, or pass --all')
    if (!all && (from || fromUid)) throw usageError('--from and --from-uid need --all')

    const client = await session.client()
    const names = name === undefined ? await backupsOf(session, from ?? tenant, fromUid) : [name]
    await runForEachResource(session, names, async (one) => {
      const request = { name: one, tenant, dryRun }
      const response = await client.call(BackupServiceService.assignBackup, request)
      const outcome = `${dryRun ? 'would be assigned' : 'assigned'} to tenant ${tenant}`
      return outcomeView(`backup/${one}`, outcome, AssignBackupResponse.toJSON(response))
    })
  },
})

/** The backups of one former tenant. Two tenants that had the same name are never mixed. */
async function backupsOf(session: Session, tenant: string, uid?: string): Promise<string[]> {
  const where = [`status.formerTenant=${tenant}`]
  const { items } = await listAll<Backup>(session, 'Backup', { where })
  const byUid = Map.groupBy(items, ({ status }) => status?.formerTenantUid ?? NO_UID)
  if (uid === undefined && byUid.size > 1) {
    throw new KeelsonError('FAILED_PRECONDITION', `several tenants had the name "${tenant}"`, {
      details: Array.from(byUid, ([one, backups]) => {
        const example = `${backups[0]!.meta?.name} in ${backups[0]!.spec?.target}`
        return `--from-uid ${one} selects ${plural(backups.length, 'backup')}, such as ${example}`
      }),
    })
  }

  const chosen = uid === undefined ? items : (byUid.get(uid) ?? [])
  if (chosen.length > 0) return chosen.map(({ meta }) => meta?.name ?? '')
  throw new KeelsonError('NOT_FOUND', `no unassigned backup was made by that tenant "${tenant}"`, {
    details: ['to see the former tenants: keelson backup list -o wide'],
  })
}
