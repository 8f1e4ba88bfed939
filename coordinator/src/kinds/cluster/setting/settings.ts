/**
 * All cluster settings. The API, the CLI, manifests and the web console are driven by this list,
 * so a new setting needs only an entry here.
 */

import { parseMemory } from '@keelson/shared/model'
import { DEFAULT_FAILOVER_AFTER_MS } from '@keelson/shared/node-items'
import { ALL_OF_LAN, LOAD_BALANCER_RANGE_SETTING } from '../../networks/network/tenant-egress.ts'
import {
  isTransitEncryptionOn,
  isTransitEncryptionUnset,
  setTransitEncryption,
} from '../../networks/transit-encryption/rollout.ts'
import { replicationField } from '../../storage/replication/settings.ts'
import { DEFAULT_CLASS_SETTING } from '../../storage/volume/default-storage.ts'
import { defaultCpuModel, HOST_MODEL, setDefaultCpuModel } from '../../vms/vm/cpu-model.ts'
import { setVmEngine } from '../../vms/vm/engine-setting.ts'
import { failoverAfterMs, setFailoverAfter } from '../../vms/vm/failover-delay.ts'
import { defineSetting } from './define.ts'
import { DESTINATIONS, lanAccessStorage } from './lan-access.ts'
import {
  BASE_URL,
  DAILY_WINDOW,
  duration,
  identifier,
  ON_OFF,
  oneOf,
  orWord,
  RESOURCE_NAME,
  size,
  wholeNumber,
} from './value-types.ts'

/** Read a value with, for example, `SETTINGS.nodeOfflineAfterMs.read(state)`. */
export const SETTINGS = {
  imageMirror: defineSetting({
    name: 'image.mirror',
    description: 'Server that replaces the publishers of catalog images',
    type: orWord(BASE_URL, 'none', ''),
    default: '',
  }),
  loadBalancerRange: defineSetting({
    name: LOAD_BALANCER_RANGE_SETTING,
    description: 'Addresses of Kubernetes load balancers, which tenants may reach',
    type: DESTINATIONS,
    default: '',
  }),
  subnetDefaults: defineSetting({
    name: 'network.subnet-defaults',
    description: 'Give new subnets in manifests a gateway and DHCP',
    type: ON_OFF,
    default: false,
  }),
  tenantLanAccess: defineSetting({
    name: 'network.tenant-lan-access',
    description: "Private and node addresses that tenants' VMs and pods may reach",
    type: orWord(DESTINATIONS, ALL_OF_LAN, ALL_OF_LAN),
    default: '',
    ...lanAccessStorage,
  }),
  transitEncryption: defineSetting({
    name: 'network.transit-encryption',
    description: 'Send DRBD and overlay traffic through WireGuard',
    type: ON_OFF,
    default: false,
    read: isTransitEncryptionOn,
    isUnset: isTransitEncryptionUnset,
    write: setTransitEncryption,
  }),
  nodeOfflineAfterMs: defineSetting({
    name: 'node.offline-after',
    description: 'Time without a heartbeat before a node is Offline',
    type: duration('7s', '10m'),
    default: 7_000,
  }),
  rebalanceCooldownMs: defineSetting({
    name: 'rebalance.cooldown',
    description: 'Time before a VM is moved automatically again',
    type: duration('1h', '7d'),
    default: 86_400_000,
  }),
  rebalanceMinimumGainPercent: defineSetting({
    name: 'rebalance.minimum-gain',
    description: 'Percentage points of CPU load that an automatic move must gain',
    type: wholeNumber(1, 50),
    default: 5,
  }),
  rebalanceMode: defineSetting({
    name: 'rebalance.mode',
    description: 'Migrate VMs away from nodes with sustained CPU load',
    type: oneOf('off', 'suggest', 'apply'),
    default: 'off',
  }),
  rebalanceMovesPerDay: defineSetting({
    name: 'rebalance.moves-per-day',
    description: 'Maximum automatic moves in any 24 hours',
    type: wholeNumber(1, 200),
    default: 6,
  }),
  rebalanceSustainedForMs: defineSetting({
    name: 'rebalance.sustained-for',
    description: 'Time for which a node must be overloaded',
    type: duration('5m', '2h'),
    default: 1_800_000,
  }),
  rebalanceThresholdPercent: defineSetting({
    name: 'rebalance.threshold',
    description: 'CPU load in percent at which a node is overloaded',
    type: wholeNumber(10, 95),
    default: 80,
  }),
  rebalanceWindow: defineSetting({
    name: 'rebalance.window',
    description: 'Time of day at which automatic moves may start',
    type: orWord(DAILY_WINDOW, 'always', ''),
    default: '',
  }),
  evacuateFailingDisks: defineSetting({
    name: 'replication.evacuate-failing-disks',
    description: 'Move replicas off pools on failing disks',
    type: ON_OFF,
    ...replicationField('evacuateFailingDisks'),
  }),
  heal: defineSetting({
    name: 'replication.heal',
    description: 'Replace lost replicas automatically',
    type: ON_OFF,
    ...replicationField('heal'),
  }),
  healAfterMs: defineSetting({
    name: 'replication.heal-after',
    description: 'Time a node is Offline before its replicas are replaced',
    type: duration('1m'),
    ...replicationField('healAfterMs'),
  }),
  healMaximumOfflinePercent: defineSetting({
    name: 'replication.heal-maximum-offline',
    description: 'Percentage of offline nodes above which replacement pauses',
    type: wholeNumber(0, 100),
    ...replicationField('healMaximumOfflinePercent'),
  }),
  resyncPaused: defineSetting({
    name: 'replication.pause-resyncs',
    description: 'Pause all resyncs',
    type: ON_OFF,
    ...replicationField('resyncPaused'),
  }),
  resyncsPerNode: defineSetting({
    name: 'replication.resyncs-per-node',
    description: 'Maximum concurrent resyncs per node',
    type: wholeNumber(1, 64),
    ...replicationField('resyncsPerNode'),
  }),
  vmCloudInit: defineSetting({
    name: 'vm.cloud-init',
    description: 'Turn on cloud-init for all new VMs from an image',
    type: ON_OFF,
    default: false,
  }),
  vmCpuModel: defineSetting({
    name: 'vm.cpu-model',
    description: 'CPU model of new VMs that name none',
    type: identifier('baseline, host-model, host-passthrough or a model name'),
    default: HOST_MODEL,
    read: defaultCpuModel,
    write: setDefaultCpuModel,
  }),
  vmCpus: defineSetting({
    name: 'vm.cpus',
    description: 'vCPUs of new VMs from an image',
    type: wholeNumber(1, 1024),
    default: 2,
  }),
  vmDiskBytes: defineSetting({
    name: 'vm.disk-size',
    description: 'Size of new VM disks from an image',
    type: orWord(size('1MiB', '16TiB'), 'image', 0),
    default: 0,
  }),
  vmEngine: defineSetting({
    name: 'vm.engine',
    description: 'Engine that runs new VMs',
    type: oneOf('auto', 'libvirt', 'KubeVirt'),
    default: 'auto',
    read: (state) => state.cluster.get('info')?.vmEngine ?? 'auto',
    write: setVmEngine,
  }),
  vmFailoverAfterMs: defineSetting({
    name: 'vm.failover-after',
    description: 'Time without quorum before a VM restarts on another node',
    type: duration('15s', '30m'),
    default: DEFAULT_FAILOVER_AFTER_MS,
    read: failoverAfterMs,
    write: setFailoverAfter,
  }),
  vmMemoryBytes: defineSetting({
    name: 'vm.memory',
    description: 'Memory of new VMs from an image',
    type: size('16MiB', '64TiB', parseMemory),
    default: 2 ** 31,
  }),
  vmNetwork: defineSetting({
    name: 'vm.network',
    description: 'Network of new VMs that name none',
    type: orWord(RESOURCE_NAME, 'none', ''),
    default: '',
  }),
  vmStorageClass: defineSetting({
    name: DEFAULT_CLASS_SETTING,
    description: 'Storage class of new volumes and VM disks that name none',
    type: orWord(RESOURCE_NAME, 'none', ''),
    default: '',
  }),
} as const
