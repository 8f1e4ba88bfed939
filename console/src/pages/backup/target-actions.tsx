/** Forms that create, edit, scan and delete backup targets. */
import {
  type BackupTarget,
  type BackupTargetSpec,
  type ObjectMeta,
  parseSize,
} from '@keelson/shared/model'
import {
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
  type RunContext,
  sameResource,
  sameSpec,
  specChanges,
} from '../../actions/index.ts'
import { useQuery } from '../../data/index.ts'
import {
  type Field,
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

async function sendSecrets(
  meta: ObjectMeta,
  values: Values,
  send: RunContext['sendUnchecked'],
): Promise<void> {
  const { accessKeyId = '', existingKey = '', newKey = '', secretAccessKey = '' } = values
  const recoveryKey = hasNewKey(values) ? newKey : existingKey.trim().toLowerCase()
  if (recoveryKey || accessKeyId || secretAccessKey) {
    await send(setBackupTargetSecrets, {
      name: meta.name,
      ...sameResource(meta),
      recoveryKey,
      accessKeyId,
      secretAccessKey,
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
  async run(_, { name = '', ...values }, { send, sendUnchecked }) {
    const { backupTarget } = await send(createBackupTarget, {
      name,
      spec: specOf(values),
    })

    await sendSecrets(backupTarget!.meta, values, sendUnchecked)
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
    async run({ meta, spec }, values, { send }) {
      await send(updateBackupTarget, {
        name: meta.name,
        ...specChanges(spec, specOf(values)),
        ...sameSpec(meta),
      })
      await sendSecrets(meta, values, send)
      return 'uses these settings for new jobs'
    },
  },
  {
    title: 'Scan',
    done: 'started',
    method: 'ScanBackupTarget',
    fieldsOf: () => [{ name: 'readData', label: 'Read all data', kind: 'flag' }],
    async run({ meta }, { readData }, { sendUnchecked }) {
      await sendUnchecked(scanBackupTarget, {
        name: meta.name,
        readData: Boolean(readData),
        ...sameResource(meta),
      })

      return 'is checked, and backups that the cluster does not list are imported'
    },
  },
  {
    title: 'Take over',
    done: 'started',
    method: 'ScanBackupTarget',
    async run({ meta }, _, { sendUnchecked }) {
      await sendUnchecked(scanBackupTarget, {
        name: meta.name,
        takeOver: true,
        ...sameResource(meta),
      })

      return 'accepts backups from this cluster only; other clusters can still restore'
    },
  },
  {
    title: 'Delete',
    done: 'deleted',
    method: 'DeleteBackupTarget',
    loses: true,
    async run({ meta }, _, { send }) {
      await send(deleteBackupTarget, {
        name: meta.name,
        ...sameResource(meta),
      })

      return 'keeps its data, but the cluster forgets its backups and its recovery key'
    },
  },
]
