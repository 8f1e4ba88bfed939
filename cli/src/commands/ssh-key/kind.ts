/** Defines the table columns and detail view of saved SSH keys. */
import type { SshKey } from '@keelson/shared/api'
import { identityFields, type Kind, lifeFields, metaColumns } from '../../resource/index.ts'

/** How SSH keys are shown. */
export const sshKeyKind: Kind<SshKey> = {
  singular: 'ssh-key',
  plural: 'ssh-keys',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'FINGERPRINT', cell: ({ status }) => status?.fingerprint ?? '' },
    { title: 'TENANT', cell: ({ meta }) => meta?.tenant ?? '', wide: true },
    ...metaColumns<SshKey>(nowMs),
  ],
  describe({ meta, spec, status }, to, nowMs) {
    to.fields([
      ...identityFields(meta),
      ['Fingerprint', status?.fingerprint ?? ''],
      ['Public key', spec?.publicKey ?? ''],
      ...lifeFields(meta, nowMs),
    ])
  },
}
