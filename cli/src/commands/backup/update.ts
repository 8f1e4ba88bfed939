/** `keelson backup update`: give a tenant the backups of another cluster's or a deleted tenant. */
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

/** `backup update`. */
export const update = defineVerb({
  name: 'update',
  summary: "give a tenant the backups of another cluster's or a deleted tenant",
  description:
    'A scan gives a backup to a tenant only if that very tenant made it. All others belong to ' +
    'the administrator, and "backup show" names their former tenant. The new owner can restore ' +
    'and delete them.',
  args: { name: optionalArgument('name of the backup', 'backup') },
  flags: {
    owner: text('tenant', 'the new owner', { complete: 'tenant' }),
    all: toggle('assign all backups of one former tenant'),
    formerTenant: text('name', 'with --all, the tenant that made them (default: as --owner)'),
    formerUid: text('uid', 'with --all, its UID, if several tenants had that name'),
    ...mutationFlags,
  },
  examples: ['backup update --all --owner shop --dry-run', 'backup update old-monday --owner shop'],
  async run({ args: { name }, flags, session }) {
    const { all, dryRun, formerTenant, formerUid, owner: tenant } = flags
    if (!tenant) throw usageError('name the new owner with --owner')
    if (all === (name !== undefined)) throw usageError('name a backup, or pass --all')

    if (!all && (formerTenant || formerUid)) {
      throw usageError('--former-tenant and --former-uid need --all')
    }

    const client = await session.client()
    const names =
      name === undefined ? await backupsOf(session, formerTenant ?? tenant, formerUid) : [name]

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
        return `--former-uid ${one} selects ${plural(backups.length, 'backup')}, such as ${example}`
      }),
    })
  }

  const chosen = uid === undefined ? items : (byUid.get(uid) ?? [])
  if (chosen.length > 0) return chosen.map(({ meta }) => meta?.name ?? '')
  throw new KeelsonError('NOT_FOUND', `no unassigned backup was made by that tenant "${tenant}"`, {
    details: ['to see the former tenants: keelson backup list -o wide'],
  })
}
