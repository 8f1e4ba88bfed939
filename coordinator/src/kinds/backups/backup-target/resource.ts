/** Defines the API resource for backup targets. */
import { isValidLocation } from '@keelson/shared/backup-format'
import { backupTargetCodec, backupTargetSpecCodec } from '@keelson/shared/codec'
import type { BackupTargetSpec } from '@keelson/shared/model'
import { refuseField } from '../../common/rules.ts'
import { defineResource } from '../../kind.ts'
import { backupTargetCheck } from './convergence.ts'

const DEFAULT_JOBS = 2
const MAX_JOBS = 16
const MIN_BYTES_PER_SECOND = 1024

/** Backup targets in the API. Tenants choose them by name, and do not see where they are. */
export const backupTargets = defineResource({
  message: 'BackupTarget',
  kind: 'dataBackupTarget',
  codec: backupTargetCodec,
  convergence: backupTargetCheck,
  present(target, { isTenant }) {
    if (!isTenant) return target

    const spec = { ...target.spec, location: '', region: '' }
    const { otherWriter: _writer, writeError: _error, localTo: _node, ...status } = target.status
    return { ...target, spec, status: { ...status, message: '' } }
  },
  written: {
    codec: backupTargetSpecCodec,
    admit: admitTargetSpec,
    creates: 'CreateBackupTarget',
    updates: 'UpdateBackupTarget',
    deletes: 'DeleteBackupTarget',
  },
})

function admitTargetSpec(spec: BackupTargetSpec): BackupTargetSpec {
  const { bandwidthBytesPerSecond, location, maxJobsPerNode, region } = spec
  // The value is not quoted, because it may contain a password.
  if (!isValidLocation(location)) {
    refuseField(
      'spec.location',
      'must be an absolute path, or a URL without credentials such as "https://s3.example.com/bucket"',
    )
  }

  if (!/^[\w-]{0,63}$/.test(region)) refuseField('spec.region', 'is not a name such as "eu-west-1"')

  if (maxJobsPerNode > MAX_JOBS) {
    refuseField('spec.max_jobs_per_node', `${maxJobsPerNode} exceeds the limit of ${MAX_JOBS}`)
  }

  if (bandwidthBytesPerSecond > 0 && bandwidthBytesPerSecond < MIN_BYTES_PER_SECOND) {
    refuseField('spec.bandwidth_bytes_per_second', 'must be at least 1 KiB, or 0 for no limit')
  }

  return {
    ...spec,
    location: location.replace(/(?<!\/)\/+$/, ''),
    maxJobsPerNode: maxJobsPerNode || DEFAULT_JOBS,
  }
}
