/** The reference of cluster settings, from their registry. */
import type { SettingDefinition } from '../../../coordinator/src/kinds/cluster/setting/define.ts'
import { SETTINGS } from '../../../coordinator/src/kinds/cluster/setting/settings.ts'
import { code, escapeText, fenced, type Page, table } from './page.ts'

/** What the manual adds to a setting's description. */
const NOTES: Readonly<Partial<Record<string, string>>> = {
  'image.mirror': 'See [mirrors](../how-to/vms/images.md#use-a-mirror).',
  'network.subnet-defaults': '`gateway: null` and `dhcp: null` decline them.',
  'network.transit-encryption':
    'See [encryption in transit](../how-to/security/encryption-in-transit.md).',
  'node.offline-after': 'A longer time tolerates slow nodes, and delays failover and fencing.',
  'rebalance.mode':
    'See [automatic rebalancing](../how-to/placement/rebalance.md#automatic-rebalancing).',
  'replication.heal': 'See [node failure](../how-to/recovery/node-failure.md).',
  'vm.cloud-init': 'See [VM defaults](../how-to/vms/create.md#vm-defaults).',
  'vm.engine': '`auto` chooses KubeVirt if it is installed.',
  'vm.failover-after': 'See [failover delay](../how-to/vms/failover.md#failover-delay).',
}

const COMMANDS = `
keelson cluster settings show
keelson cluster settings set replication.heal-after=30m vm.cpu-model=baseline
keelson cluster settings reset replication.heal-after`

const MANIFEST = `
settings:
  replication.heal-after: 30m
  vm.cpu-model: baseline
  vm.engine: null   # restores the default`

export function settingsPage(): Page {
  return {
    path: 'settings.md',
    title: 'Cluster settings',
    source: 'coordinator/src/kinds/cluster/setting/settings.ts',
    blocks: [
      "Cluster settings take effect without a restart. Administrators change them with the CLI, in a manifest or on the web console's Settings page. Tenants cannot read them.",
      fenced('sh', COMMANDS),
      'If one value is refused, no setting changes. The [audit log](../how-to/security/audit-log.md) records the new values.',
      table(['Setting', 'Default', 'Values', 'Effect'], Object.values(SETTINGS).map(rowOf)),
      'Placement policies and [single sign-on](../how-to/security/single-sign-on.md) are configured separately.',
      '## Settings in manifests',
      fenced('yaml', MANIFEST),
      "`keelson apply` checks the settings together with the manifest's resources, and changes the settings first. Omitted settings are unchanged.",
      '`keelson export` includes the settings that differ from their defaults, unless you select by type, label or tenant. `keelson export settings` prints only those.',
    ],
  }
}

function rowOf({ default: value, description, name, type }: SettingDefinition): string[] {
  const effect = `${escapeText(description)}. ${NOTES[name] ?? ''}`.trim()
  return [code(name), type.format(value), type.accepts, effect]
}
