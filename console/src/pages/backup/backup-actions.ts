/** Forms that create, restore, verify, assign and delete backups. */
import { appNamePrefix, type Backup, localName, parseAppId } from '@keelson/shared/model'
import {
  assignBackup,
  createBackup,
  deleteBackup,
  restoreBackup,
  serverNow,
  verifyBackup,
} from '@keelson/shared/web'
import { type Action, labelsAction, type Managed, sameResource } from '../../actions/index.ts'
import { countWithNoun } from '../../format.ts'
import {
  type Field,
  nameField,
  TENANT_FIELD,
  useClassOptions,
  useVmOptions,
  useVolumeOptions,
  type Values,
} from '../../forms/index.ts'
import { RESTORE_IN_PLACE } from './restore-in-place.ts'
import { backupSize } from './state.ts'
import { useTargetOptions } from './target-actions.tsx'

const SOURCE_FIELDS: readonly Field[] = [
  TENANT_FIELD,
  { name: 'kind', label: 'Source', kind: 'choice', options: ['VM', 'Volume'], initial: 'VM' },
  {
    name: 'vm',
    label: 'VM',
    kind: 'choice',
    useOptions: useVmOptions,
    required: true,
    when: ({ kind }) => kind === 'VM',
  },
  {
    name: 'volume',
    label: 'Volume',
    kind: 'choice',
    useOptions: useVolumeOptions,
    required: true,
    when: ({ kind }) => kind === 'Volume',
  },
]

function backupFields(source: string): Field[] {
  const time = new Date(serverNow()).toISOString().slice(0, 19).replace(/[-:]/g, '')
  return [
    nameField('backup', `${localName(source).slice(0, 47)}-${time.replace('T', '-')}`),
    {
      name: 'target',
      label: 'Target',
      kind: 'choice',
      useOptions: useTargetOptions,
      placeholder: 'The only writable one',
      errorPattern: /backup target/,
    },
    {
      name: 'full',
      label: 'Full backup',
      kind: 'flag',
      hint: 'Read all data, not only the changed blocks',
    },
  ]
}

/** Backs up a VM or volume that the form asks for. */
export const CREATE_BACKUP: Action<Managed> = {
  title: 'New backup',
  done: 'started',
  method: 'CreateBackup',
  fieldsOf: () => [...SOURCE_FIELDS, ...backupFields('backup')],
  async run(
    _,
    { app, full, name = '', sourceUid = '', target = '', vm = '', volume = '' },
    { send },
  ) {
    const source = { virtualMachine: vm, volume, ...(app && { app }), expectedSourceUid: sourceUid }
    const request = { name, target, ...source, full: Boolean(full) }
    const backup = (await send(createBackup, request)).backup!

    const { length } = backup.status.disks
    const content =
      length > 0
        ? `${countWithNoun(length, 'disk')}, ${backupSize(backup)}`
        : 'only its spec and passwords'

    return `${app || vm || volume} (${content}) to ${backup.spec.target}`
  },
}

/** Backs up one given VM, app or volume. */
export function backUpAction(
  kind: 'app' | 'vm' | 'volume',
  name: string,
  uid = '',
): Action<Managed> {
  return {
    ...CREATE_BACKUP,
    title: 'Back up',
    preset: { [kind]: name, sourceUid: uid },
    fieldsOf: () => backupFields(kind === 'app' ? appNamePrefix(name) : name),
  }
}

function restoreFields({ spec, status }: Backup): Field[] {
  const source = spec.app
    ? parseAppId(spec.app).name
    : localName(spec.virtualMachine || spec.volume)

  const otherNoun = spec.app ? 'app' : 'volume'
  const isVm = spec.virtualMachine !== ''
  return [
    {
      name: 'disk',
      label: 'Restore',
      kind: 'choice',
      placeholder: 'The whole VM',
      options: status.disks.map(({ name }) => ({
        value: name,
        label: `Only disk ${name}, as a volume`,
      })),
      when: () => isVm,
    },
    {
      ...nameField(isVm ? 'VM' : otherNoun, `${source.slice(0, 54)}-restored`),
      hint: isVm
        ? `Under the name ${source}, a deleted VM gets its addresses back`
        : 'Nothing is overwritten',
    },
    {
      name: 'storageClass',
      flag: 'class',
      label: 'Storage class',
      kind: 'choice',
      useOptions: useClassOptions,
      placeholder: 'Same as the source',
    },
    {
      name: 'start',
      label: 'Start the VM',
      kind: 'flag',
      when: ({ disk }: Values) => isVm && !disk,
    },
  ]
}

/** The actions on a backup. */
export const BACKUP_ACTIONS: readonly Action<Backup>[] = [
  {
    title: 'Restore',
    done: 'started',
    method: 'RestoreBackup',
    isForOne: true,
    fieldsOf: ([backup]) => restoreFields(backup!),
    async run({ meta }, { disk = '', name = '', start, storageClass = '' }, { send }) {
      const request = {
        backup: meta.name,
        name,
        disk,
        storageClass,
        start: Boolean(start),
        ...sameResource(meta),
      }

      const { app, notes, virtualMachine } = await send(restoreBackup, request)
      const noun = app ? 'app' : 'volume'
      return [`to the new ${virtualMachine ? 'VM' : noun} ${name}`, ...notes].join('; ')
    },
  },
  RESTORE_IN_PLACE,
  {
    title: 'Verify',
    done: 'started',
    method: 'VerifyBackup',
    async run({ meta, status }, _, { sendUnchecked }) {
      if (status.phase !== 'Ready') throw new Error(`is ${status.phase}, not Ready`)

      await sendUnchecked(verifyBackup, { name: meta.name, ...sameResource(meta) })
      return 'is read from the target, and its checksums are compared'
    },
  },
  {
    title: 'Assign to a tenant',
    done: 'assigned',
    method: 'AssignBackup',
    appliesTo: ({ status }) => status.formerTenant !== undefined,
    fieldsOf: () => [{ ...TENANT_FIELD, placeholder: 'The new owner', required: true }],
    async run({ meta }, { tenant = '' }, { send }) {
      await send(assignBackup, { name: meta.name, tenant, ...sameResource(meta) })
      return `belongs to tenant ${tenant}, who can restore and delete it`
    },
  },
  labelsAction('backup'),
  {
    title: 'Delete',
    done: 'deleted',
    method: 'DeleteBackup',
    loses: true,
    async run({ meta, spec }, _, { send }) {
      await send(deleteBackup, { name: meta.name, ...sameResource(meta) })
      return `is removed from ${spec.target}; other backups stay restorable`
    },
  },
]
