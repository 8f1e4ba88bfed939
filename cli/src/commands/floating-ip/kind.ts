/** Defines the table columns and detail view of floating IPs. */
import { type FloatingIp, floatingIpPhaseToJSON } from '@keelson/shared/api'
import { enumLabel } from '../../output/index.ts'
import { identityFields, type Kind, lifeFields, metaColumns } from '../../resource/index.ts'

const phaseOf = ({ status }: FloatingIp): string =>
  enumLabel(floatingIpPhaseToJSON(status?.phase ?? 0), 'FLOATING_IP_PHASE_')

/** How floating IPs are shown. */
export const floatingIpKind: Kind<FloatingIp> = {
  singular: 'floating-ip',
  plural: 'floating-ips',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'ADDRESS', cell: ({ status }) => status?.address ?? '' },
    { title: 'PHASE', cell: phaseOf },
    { title: 'VM', cell: ({ spec }) => spec?.virtualMachine ?? '' },
    { title: 'NETWORK', cell: ({ spec }) => spec?.network ?? '' },
    { title: 'TENANT', cell: ({ meta }) => meta?.tenant ?? '', wide: true },
    ...metaColumns<FloatingIp>(nowMs),
    { title: 'MESSAGE', cell: ({ status }) => status?.message ?? '' },
  ],
  describe(ip, to, nowMs) {
    const { meta, spec, status } = ip
    to.fields([
      ...identityFields(meta),
      ['Address', status?.address ?? ''],
      ['Network', spec?.network ?? ''],
      ['Phase', phaseOf(ip)],
      ['Message', status?.message ?? '', 'warning'],
      ['VM', spec?.virtualMachine || 'none'],
      ['Internal network', status?.internalNetwork ?? ''],
      ['Internal address', status?.internalAddress ?? ''],
      ...lifeFields(meta, nowMs),
    ])
  },
}
