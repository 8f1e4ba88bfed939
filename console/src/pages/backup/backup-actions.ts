/** Forms that create, restore, verify, assign and delete backups. */
import { appNamePrefix, type Backup, localName, parseAppId } from '@keelson/shared/model'
import {
  assignBackup,
  callApi,
  createBackup,
  deleteBackup,
  restoreBackup,
  serverNow,
  verifyBackup,
} from '@keelson/shared/web'
import { type Action, labelsAction, type Managed, sameResource } from '../../actions/index.ts'
import { countWithNoun } from '../../format.ts'
import {
  cli,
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
  commandOf: (_, { app, full, name = '', target, vm, volume }) =>
    cli('backup create', [name], { app, vm, volume, target, full: Boolean(full) }),
  async run(
    _,
    { app, full, name = '', sourceUid = '', target = '', vm = '', volume = '' },
    dryRun,
  ) {
    const source = { virtualMachine: vm, volume, ...(app && { app }), expectedSourceUid: sourceUid }
    const request = { name, target, ...source, full: Boolean(full), dryRun }
    const backup = (await callApi(createBackup, request)).backup!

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
    commandOf: ({ meta }, { disk, name, start, storageClass }) =>
      cli('backup restore', [meta.name], {
        name,
        disk,
        class: storageClass,
        start: Boolean(start),
      }),
    async run({ meta }, { disk = '', name = '', start, storageClass = '' }, dryRun) {
      const request = {
        backup: meta.name,
        name,
        disk,
        storageClass,
        start: Boolean(start),
        dryRun,
        ...sameResource(meta),
      }

      const { app, notes, virtualMachine } = await callApi(restoreBackup, request)
      const noun = app ? 'app' : 'volume'
      return [`to the new ${virtualMachine ? 'VM' : noun} ${name}`, ...notes].join('; ')
    },
  },
  RESTORE_IN_PLACE,
  {
    title: 'Verify',
    done: 'started',
    method: 'VerifyBackup',
    commandOf: ({ meta }) => cli('backup verify', [meta.name]),
    async run({ meta, status }, _, dryRun) {
      if (status.phase !== 'Ready') throw new Error(`is ${status.phase}, not Ready`)
      if (!dryRun) await callApi(verifyBackup, { name: meta.name, ...sameResource(meta) })
      return 'is read from the target, and its checksums are compared'
    },
  },
  {
    title: 'Assign to a tenant',
    done: 'assigned',
    method: 'AssignBackup',
    appliesTo: ({ status }) => status.formerTenant !== undefined,
    fieldsOf: () => [{ ...TENANT_FIELD, placeholder: 'The new owner', required: true }],
    commandOf: ({ meta }, { tenant }) => cli('backup update', [meta.name], { owner: tenant }),
    async run({ meta }, { tenant = '' }, dryRun) {
      await callApi(assignBackup, { name: meta.name, tenant, dryRun, ...sameResource(meta) })
      return `belongs to tenant ${tenant}, who can restore and delete it`
    },
  },
  labelsAction('backup'),
  {
    title: 'Delete',
    done: 'deleted',
    method: 'DeleteBackup',
    loses: true,
    commandOf: ({ meta }) => cli('backup delete', [meta.name]),
    async run({ meta, spec }, _, dryRun) {
      await callApi(deleteBackup, { name: meta.name, dryRun, ...sameResource(meta) })
      return `is removed from ${spec.target}; other backups stay restorable`
    },
  },
]
