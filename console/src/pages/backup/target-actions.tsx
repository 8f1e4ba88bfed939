/** Forms that create, edit, scan and delete backup targets. */
import {
  type BackupTarget,
  type BackupTargetSpec,
  type ObjectMeta,
  parseSize,
} from '@keelson/shared/model'
import {
  callApi,
  createBackupTarget,
  deleteBackupTarget,
  listBackupTargets,
  scanBackupTarget,
  setBackupTargetSecrets,
  updateBackupTarget,
} from '@keelson/shared/web'
import type { JSX } from 'preact'
import {
  type Action,
  type Managed,
  sameResource,
  sameSpec,
  withEffects,
} from '../../actions/index.ts'
import { useQuery } from '../../data/index.ts'
import {
  cli,
  type Field,
  type Flags,
  FULL_PAGE,
  flagValue,
  nameField,
  optionOf,
  randomKey,
  sizeValue,
  type UseOptions,
  type Values,
} from '../../forms/index.ts'

/** All backup targets. */
export const useTargetOptions: UseOptions = () =>
  useQuery(listBackupTargets, FULL_PAGE, { on: ['backup-target'] }).value?.backupTargets.map(
    ({ meta, spec }) => optionOf(meta, spec.readOnly ? 'read-only' : ''),
  )

const isS3 = ({ location = '' }: Values): boolean => /^https?:/.test(location.trim())
const hasNewKey = ({ keySource }: Values): boolean => keySource === 'new'

function specFields(spec?: BackupTargetSpec): Field[] {
  const credential = { when: isS3, required: !spec, ...(spec && { placeholder: 'Unchanged' }) }
  return [
    {
      name: 'location',
      label: 'Location',
      kind: 'text',
      initial: spec?.location ?? '',
      required: true,
      hint: 'https://s3.example.com/bucket, or a directory that all nodes share',
      errorPattern: /location/,
    },
    {
      name: 'region',
      label: 'Region',
      kind: 'text',
      initial: spec?.region ?? '',
      placeholder: 'Default',
      when: isS3,
    },
    { ...credential, name: 'accessKeyId', label: 'Access key ID', kind: 'text' },
    { ...credential, name: 'secretAccessKey', label: 'Secret access key', kind: 'password' },
    {
      name: 'readOnly',
      label: 'Read-only',
      kind: 'flag',
      initial: flagValue(spec?.readOnly),
      hint: 'For a target that another cluster writes to',
    },
    {
      name: 'bandwidth',
      label: 'Bandwidth',
      kind: 'size',
      group: 'Limits',
      initial: spec?.bandwidthBytesPerSecond ? sizeValue(spec.bandwidthBytesPerSecond) : '',
      placeholder: 'Unlimited',
      hint: 'Per second and job, such as 50MiB',
    },
    {
      name: 'jobs',
      label: 'Jobs per node',
      kind: 'number',
      group: 'Limits',
      initial: String(spec?.maxJobsPerNode || 2),
      required: true,
    },
  ]
}

const EXISTING_KEY: Field = {
  name: 'existingKey',
  label: 'Existing recovery key',
  kind: 'password',
  validate(key) {
    if (!/^[\da-f]{64}$/i.test(key.trim())) {
      throw new Error('A recovery key has 64 hexadecimal digits')
    }
  },
}

function keyFields(): Field[] {
  const newKey = randomKey()
  return [
    {
      name: 'keySource',
      label: 'Recovery key',
      kind: 'choice',
      required: true,
      options: [
        { value: 'new', label: 'Generate a new key', sets: { newKey } },
        { value: 'existing', label: 'Use an existing key and import its backups' },
      ],
    },
    { ...EXISTING_KEY, required: true, when: ({ keySource }) => keySource === 'existing' },
    {
      name: 'isKeySaved',
      label: 'Key saved outside the cluster',
      kind: 'flag',
      required: true,
      when: hasNewKey,
    },
  ]
}

function NewKey({ values }: { readonly values: Values }): JSX.Element | null {
  if (!hasNewKey(values)) return null
  return (
    <>
      <code class="note one-time-secret">{values.newKey}</code>
      <p>
        <a
          class="button small"
          href={`data:text/plain,${values.newKey}%0A`}
          download={`${values.name || 'recovery'}.key`}
        >
          Download the key
        </a>{' '}
        It is shown only once. If the cluster is lost, no backup can be restored without it.
      </p>
    </>
  )
}

function specOf({
  bandwidth,
  jobs,
  location = '',
  readOnly,
  region = '',
}: Values): BackupTargetSpec {
  return {
    location: location.trim(),
    region,
    bandwidthBytesPerSecond: bandwidth?.trim() ? parseSize(bandwidth) : 0,
    maxJobsPerNode: Number(jobs),
    readOnly: Boolean(readOnly),
  }
}

/** The command names files for the secrets, and never contains them. */
function flagsOf(name: string, values: Values, current?: BackupTargetSpec): Flags {
  return {
    location: values.location?.trim(),
    region: values.region || (current?.region ? [''] : undefined),
    bandwidth: values.bandwidth || '0',
    'jobs-per-node': values.jobs,
    [values.readOnly ? 'read-only' : 'no-read-only']: true,
    'credentials-file': (values.accessKeyId || values.secretAccessKey) && 's3.env',
    'key-file': (hasNewKey(values) || values.existingKey) && `${name}.key`,
  }
}

async function sendSecrets(meta: ObjectMeta, values: Values, dryRun: boolean): Promise<void> {
  const { accessKeyId = '', existingKey = '', newKey = '', secretAccessKey = '' } = values
  const recoveryKey = hasNewKey(values) ? newKey : existingKey.trim().toLowerCase()
  if (recoveryKey || accessKeyId || secretAccessKey) {
    await callApi(setBackupTargetSecrets, {
      name: meta.name,
      ...sameResource(meta),
      recoveryKey,
      accessKeyId,
      secretAccessKey,
      dryRun,
    })
  }
}

/** Creates a target and stores its secrets. */
export const CREATE_TARGET: Action<Managed> = {
  title: 'New backup target',
  done: 'created',
  method: 'CreateBackupTarget',
  fieldsOf: () => [nameField('backup target'), ...specFields(), ...keyFields()],
  note: NewKey,
  makes: ({ name }) => `backup-target/${name}`,
  commandOf: (_, { name = '', ...values }) =>
    cli('backup-target create', [name], flagsOf(name, values)),
  async run(_, { name = '', ...values }, dryRun) {
    const { backupTarget } = await callApi(createBackupTarget, {
      name,
      spec: specOf(values),
      dryRun,
    })
    if (!dryRun) await sendSecrets(backupTarget!.meta, values, false)
    return `a node checks ${name} before it becomes Ready`
  },
}

/** The actions on a target. */
export const TARGET_ACTIONS: readonly Action<BackupTarget>[] = [
  {
    title: 'Edit',
    done: 'changed',
    method: 'UpdateBackupTarget',
    isForOne: true,
    fieldsOf: ([target]) => [
      ...specFields(target?.spec),
      { ...EXISTING_KEY, placeholder: 'Unchanged', when: () => target?.status.phase !== 'Ready' },
    ],
    commandOf: ({ meta: { name }, spec }, values) =>
      cli('backup-target update', [name], flagsOf(name, values, spec)),
    async run({ meta }, values, dryRun) {
      await callApi(updateBackupTarget, {
        name: meta.name,
        spec: specOf(values),
        dryRun,
        ...sameSpec(meta),
      })
      await sendSecrets(meta, values, dryRun)
      return 'uses these settings for new jobs'
    },
  },
  {
    title: 'Scan',
    done: 'started',
    method: 'ScanBackupTarget',
    fieldsOf: () => [{ name: 'readData', label: 'Read all data', kind: 'flag' }],
    commandOf: ({ meta }, { readData }) =>
      cli('backup-target scan', [meta.name], { 'read-data': Boolean(readData) }),
    async run({ meta }, { readData }, dryRun) {
      if (!dryRun) {
        await callApi(scanBackupTarget, {
          name: meta.name,
          readData: Boolean(readData),
          ...sameResource(meta),
        })
      }

      return 'is checked, and backups that the cluster does not list are imported'
    },
  },
  {
    title: 'Take over',
    done: 'started',
    method: 'ScanBackupTarget',
    commandOf: ({ meta }) => cli('backup-target take-over', [meta.name]),
    async run({ meta }, _, dryRun) {
      if (!dryRun) {
        await callApi(scanBackupTarget, { name: meta.name, takeOver: true, ...sameResource(meta) })
      }

      return 'accepts backups from this cluster only; other clusters can still restore'
    },
  },
  {
    title: 'Delete',
    done: 'deleted',
    method: 'DeleteBackupTarget',
    loses: true,
    commandOf: ({ meta }) => cli('backup-target delete', [meta.name]),
    async run({ meta }, _, dryRun) {
      const response = await callApi(deleteBackupTarget, {
        name: meta.name,
        dryRun,
        ...sameResource(meta),
      })

      return withEffects(
        'keeps its data, but the cluster forgets its backups and its recovery key',
        response,
      )
    },
  },
]
