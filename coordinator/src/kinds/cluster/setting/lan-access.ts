/** Stores the setting `network.tenant-lan-access`, which clusters of earlier releases lack. */
import { parseDestinations } from '@keelson/shared/ip'
import { readLanAccess } from '../../networks/network/tenant-egress.ts'
import type { SettingStorage } from './define.ts'
import { orWord, type ValueType } from './value-types.ts'

/** A list such as "10.0.0.20:9000,10.5.0.0/24", or "none". */
export const DESTINATIONS: ValueType<string> = orWord(
  {
    accepts: 'a list of addresses, CIDRs or ranges, each with an optional :port',
    parse: (text) => (parseDestinations(text) ? text.replaceAll(/\s/g, '') : undefined),
    format: String,
  },
  'none',
  '',
)

/** Reads and writes the setting. */
export const lanAccessStorage: SettingStorage<string> = {
  read: readLanAccess,
  write(draft, tenantLanAccess) {
    draft.put('cluster', 'info', { ...draft.get('cluster', 'info')!, tenantLanAccess })

    const message = `network.tenant-lan-access ${DESTINATIONS.format(tenantLanAccess)}`
    draft.event('Normal', 'SettingsChanged', 'cluster/info', message)
  },
}
