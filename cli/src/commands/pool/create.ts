/** `keelson pool create`: create a storage pool on a node. */
import {
  type CreateStoragePoolRequest,
  CreateStoragePoolResponse,
  StoragePoolServiceService,
} from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { renderTable } from '../../output/index.ts'
import { requireResponseField } from '../../resource/index.ts'
import {
  argument,
  choice,
  decimal,
  defineVerb,
  labels,
  mutationFlags,
  required,
  type Session,
  text,
  texts,
  toggle,
  waitFlags,
} from '../../verb/index.ts'
import { checkDisks, confirmWipe, diskColumns, requireWipeConfirmable } from './disks.ts'
import { encryptionOf, printCreated } from './encryption.ts'
import { POOL_KINDS, poolKindValue } from './kind.ts'
import { waitForPool } from './wait.ts'

/** `pool create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'create a storage pool on a node',
  description:
    'LVM, LVM_THIN, ZFS and ZFS_THIN pools are created on --disks, or adopt the existing ' +
    'storage named by --path. A disk that is not empty requires --wipe; a disk in use is ' +
    'always rejected. FILE preallocates each volume and FILE_THIN uses sparse files; other ' +
    'files in the directory are never touched. A thin pool is overcommitted only if you ' +
    'pass --overcommit. Pool names are ' +
    'unique per node; use the same name on several nodes to select those pools together.',
  args: { name: argument('name of the pool') },
  flags: {
    node: required(text('name', 'node of the pool', { complete: 'node' })),
    kind: required(choice(POOL_KINDS, 'storage backend')),
    disks: texts('device', 'disks to create the pool on, such as /dev/nvme1n1; may be repeated'),
    path: text(
      'path',
      'directory (FILE), or an existing volume group (LVM), group/pool (LVM_THIN) or zpool (ZFS)',
      { complete: 'file' },
    ),
    encrypted: toggle('encrypt the disks with LUKS2, unlocked by the TPM; prints a recovery key'),
    tang: texts('url=thumbprint', 'unlock with this Tang server instead; may be repeated'),
    allowUnencrypted: toggle('replace a drained or lost encrypted pool with a plain one'),
    adopt: text('uid', 'take over the existing pool with this UID, with its data'),
    wipe: toggle('wipe the disks first, after confirmation'),
    yes: toggle('skip the confirmation prompt'),
    overcommit: decimal('factor', 'overcommit ratio of a thin pool (default: 1, none)', [1, 100]),
    label: labels('labels to set; may be repeated'),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'pool create fast --node n1 --kind LVM_THIN --disks /dev/nvme1n1,/dev/nvme2n1 --dry-run',
    'pool create fast --node n1 --kind LVM_THIN --disks /dev/nvme1n1 --wipe --yes',
    'pool create vault --node n1 --kind LVM_THIN --disks /dev/nvme3n1 --encrypted',
    'pool create tank --node n1 --kind ZFS_THIN --path tank/keelson --label tier=gold',
    'pool create local --node n1 --kind FILE_THIN --path /srv/pool --overcommit 1.5',
  ],
  async run({ args: { name }, flags, session }) {
    const { disks, dryRun, node, wipe, yes, path = '' } = flags
    if (wipe && disks.length === 0) throw usageError('--wipe requires --disks')

    const encryption = encryptionOf(flags.encrypted, flags.tang)
    if (wipe && !yes && !dryRun) requireWipeConfirmable(session)

    const client = await session.client()
    const request: CreateStoragePoolRequest = {
      name,
      spec: {
        node,
        path,
        kind: poolKindValue(flags.kind),
        disks: [...disks],
        wipe,
        overcommitPercent: Math.round((flags.overcommit ?? 0) * 100),
        cordoned: false,
        encryption,
      },
      labels: { ...flags.label },
      adoptUid: flags.adopt,
      allowUnencrypted: flags.allowUnencrypted || undefined,
      dryRun,
    }
    if (dryRun || disks.length > 0) {
      await tryFirst(session, request)
      if (dryRun) return
    }

    if (wipe && !yes) await confirmWipe(session, name, disks)

    const response = await client.call(StoragePoolServiceService.createStoragePool, request)
    const created = requireResponseField(response.storagePool, `pool "${name}"`)
    const pool = flags.wait ? await waitForPool(session, created, 'ready') : created
    const json = CreateStoragePoolResponse.toJSON({ ...response, storagePool: pool })
    await printCreated(session, pool, json)
  },
})

/**
 * Shows what would happen to each disk: as the result of a dry run, else beside the result. Raises
 * what speaks against it.
 */
async function tryFirst(session: Session, request: CreateStoragePoolRequest): Promise<void> {
  const client = await session.client()
  const { createStoragePool } = StoragePoolServiceService
  const response = await client.call(createStoragePool, { ...request, dryRun: true })

  const { diskPlans } = response
  const subject = `pool/${request.spec?.node}/${request.name}`
  const style = { wide: false, headers: session.headers }
  if (request.dryRun) {
    await session.print({
      json: CreateStoragePoolResponse.toJSON(response),
      names: [subject],
      human({ paint }) {
        const fits = diskPlans.every(({ problem }) => problem === '')
        const outcome = fits ? `${subject} would be created\n` : ''
        return renderTable(diskColumns, diskPlans, { ...style, paint }) + outcome
      },
    })
  } else if (session.format === 'table' || session.format === 'wide') {
    session.terminal.stderr.write(
      renderTable(diskColumns, diskPlans, { ...style, paint: (text) => text }),
    )
  }

  checkDisks(subject, diskPlans)
}
