/**
 * A node that emulates a Dell PowerEdge R660: two NUMA sockets, disks on four controller types, a
 * bond and a BMC. QEMU cannot emulate ECC counters or drive bays.
 */
import { type DiskSpec, GiB } from './disks.ts'
import type { Machine } from './qemu.ts'

/** Memory of the host: half of it at each socket. */
export const R660_MEMORY_MIB = 2_048

/** The smallest disks that show each kind. */
export const R660_DISKS: readonly DiskSpec[] = [
  {
    name: 'nvme',
    bus: 'nvme',
    sizeBytes: 4 * GiB,
    identity: { serial: 'S64HNE0R500123' },
  },
  {
    name: 'sata',
    bus: 'sata',
    sizeBytes: 4 * GiB,
    identity: { serial: 'ZVT0ABCD', ver: 'SS05', rotation_rate: 7_200 },
  },
  {
    name: 'sas',
    bus: 'scsi',
    sizeBytes: 4 * GiB,
    identity: { serial: 'S5G0NE0R400001', ver: 'GXA0', rotation_rate: 1 },
  },
  {
    name: 'raid',
    bus: 'raid',
    sizeBytes: 4 * GiB,
    identity: { serial: 'RAIDVD01' },
  },
]

const SMBIOS = [
  'type=0,vendor=Dell Inc.,version=2.3.5,date=09/11/2024',
  'type=1,manufacturer=Dell Inc.,product=PowerEdge R660,serial=7XK2M04,family=PowerEdge',
  'type=2,manufacturer=Dell Inc.,product=0M4W3W',
  'type=3,manufacturer=Dell Inc.,serial=7XK2M04,asset=DC1-A12-U22',
  'type=4,manufacturer=Intel,version=Intel(R) Xeon(R) Gold 6430,max-speed=3400,current-speed=2100',
  'type=17,loc_pfx=A,manufacturer=00AD063200AD,serial=80AD0122,part=HMCG94AEBRA109N,speed=4800',
]

/** Hardware addresses of the two ports that make the bond. */
const PORTS = ['b4:45:06:aa:00:01', 'b4:45:06:aa:00:02'] as const

/** Arguments of QEMU; both ports of the bond lead to the switch. */
export const r660Shape: NonNullable<Machine['shape']> = ({ memoryMiB, switchPath }) => [
  '-smp',
  '2,sockets=2,cores=1,threads=1',
  ...[0, 1].flatMap((node) => [
    '-object',
    `memory-backend-ram,id=memory${node},size=${memoryMiB / 2}M`,
    '-numa',
    `node,nodeid=${node},cpus=${node},memdev=memory${node}`,
  ]),
  '-numa',
  'dist,src=0,dst=1,val=21',
  ...SMBIOS.flatMap((table) => ['-smbios', table]),
  '-device',
  'ahci,id=sata',
  '-device',
  'megasas-gen2,id=raid',
  '-device',
  'ipmi-bmc-sim,id=bmc',
  '-device',
  'isa-ipmi-kcs,bmc=bmc',
  ...PORTS.flatMap((mac, port) => [
    '-netdev',
    `stream,id=port${port},server=off,addr.type=unix,addr.path=${switchPath}`,
    '-device',
    `virtio-net-pci,id=port${port},netdev=port${port},mac=${mac},romfile=`,
  ]),
]
