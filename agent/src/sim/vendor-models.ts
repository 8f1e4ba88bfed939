/**
 * Vendors' and hosting providers' server models for simulation, keyed by their hardware profile.
 * Tests match each against every profile.
 */
import {
  AMD_FLAGS,
  DEFAULT_SERVER_MODELS,
  INTEL_FLAGS,
  type ServerModel,
  type ServerModelDisks,
  type ServerModelPorts,
} from './server-models.ts'

const GIB = 2 ** 30
const MIB = 2 ** 20

type Cpu = ServerModel['cpu']

const AMI = { vendor: 'American Megatrends Inc.', version: '2.10', date: '2024-05-14' } as const

const ZEN4 = {
  vendor: 'AuthenticAMD',
  family: 25,
  model: 17,
  stepping: 1,
  microcode: '0xa101148',
  sockets: 1,
  baseKhz: 2_750_000,
  maxKhz: 3_800_000,
  cacheBytes: 256 * MIB,
  flags: AMD_FLAGS,
} as const satisfies Partial<Cpu>

const XEON5 = {
  vendor: 'GenuineIntel',
  family: 6,
  model: 207,
  stepping: 2,
  microcode: '0x210002a9',
  sockets: 2,
  baseKhz: 2_100_000,
  maxKhz: 4_000_000,
  cacheBytes: 60 * MIB,
  flags: INTEL_FLAGS,
} as const satisfies Partial<Cpu>

const gigabit = (count: number): ServerModelPorts => ({
  count,
  driver: 'igb',
  firmware: '3.30, 0x8000079c',
  speedMbps: 1_000,
  vendorId: '0x8086',
  deviceId: '0x1533',
})

const fast = (count: number, speedMbps: number): ServerModelPorts => ({
  count,
  driver: 'mlx5_core',
  firmware: '26.39.1002',
  speedMbps,
  vendorId: '0x15b3',
  deviceId: '0x101f',
})

const nvme = (count: number, model: string, sizeBytes: number, hasSystem = false) =>
  ({ count, model, firmware: 'GDC5902Q', sizeBytes, transport: 'NVME', hasSystem }) as const

const TB_0_96 = 960_197_124_096
const TB_1_92 = 1_920_383_410_176
const TB_3_84 = 3_840_755_982_336
const hdd22 = (count: number, transport: 'SATA' | 'SAS') =>
  ({
    count,
    model: 'ST22000NM001E',
    firmware: 'SN03',
    transport,
    rpm: 7_200,
    sizeBytes: 22_000_969_973_760,
  }) as const

const BOSS: ServerModelDisks = {
  count: 1,
  model: 'DELL BOSS-N1',
  firmware: '2.1.13.2025',
  transport: 'NVME',
  sizeBytes: 480_036_847_616,
  hasSystem: true,
} as const

const dimms = (count: number, gib: number, speedMts: number, ecc = true) =>
  ({ count, sizeBytes: gib * GIB, speedMts, ecc }) as const

/** By the name of their profile. */
export const VENDOR_SERVER_MODELS: Readonly<Record<string, ServerModel>> = {
  'hetzner-ax102': {
    vendor: 'ASRockRack',
    product: 'B665D4U-1L',
    bios: AMI,
    cpu: {
      ...ZEN4,
      modelName: 'AMD Ryzen 9 7950X3D 16-Core Processor',
      coresPerSocket: 16,
      model: 97,
      stepping: 2,
      baseKhz: 4_200_000,
      maxKhz: 5_759_000,
      cacheBytes: 128 * MIB,
    },
    dimms: dimms(4, 32, 3_600),
    disks: [nvme(2, 'SAMSUNG MZQL21T9HCJR-00A07', TB_1_92, true)],
    ports: [gigabit(1)],
  },
  'hetzner-ax162-r': {
    vendor: 'ASRockRack',
    product: 'GENOAD8UD-2T/X550',
    bios: AMI,
    cpu: { ...ZEN4, modelName: 'AMD EPYC 9454P 48-Core Processor', coresPerSocket: 48 },
    dimms: dimms(8, 32, 4_800),
    disks: [nvme(2, 'SAMSUNG MZQL21T9HCJR-00A07', TB_1_92, true)],
    ports: [gigabit(1)],
  },
  'hetzner-ax162-s': {
    vendor: 'ASRockRack',
    product: 'GENOAD8UD-2T/X550',
    bios: AMI,
    cpu: { ...ZEN4, modelName: 'AMD EPYC 9454P 48-Core Processor', coresPerSocket: 48 },
    dimms: dimms(4, 32, 4_800),
    disks: [nvme(2, 'SAMSUNG MZQL23T8HCLS-00A07', TB_3_84, true)],
    ports: [gigabit(1)],
  },
  'hetzner-sx135': {
    vendor: 'ASUS',
    product: 'Pro WS 565-ACE',
    bios: AMI,
    cpu: {
      ...ZEN4,
      modelName: 'AMD Ryzen 9 3900 12-Core Processor',
      coresPerSocket: 12,
      family: 23,
      model: 113,
      stepping: 0,
      baseKhz: 3_100_000,
      maxKhz: 4_300_000,
    },
    dimms: dimms(4, 32, 2_666),
    disks: [nvme(2, 'SAMSUNG MZQL21T9HCJR-00A07', TB_1_92, true), hdd22(8, 'SATA')],
    ports: [gigabit(1)],
  },
  'ovh-advance-5': {
    vendor: 'GIGABYTE',
    product: 'ME03-CE0',
    bios: AMI,
    cpu: {
      ...ZEN4,
      modelName: 'AMD EPYC 8224P 24-Core Processor',
      coresPerSocket: 24,
      model: 160,
      stepping: 2,
      baseKhz: 2_550_000,
      maxKhz: 3_000_000,
      cacheBytes: 64 * MIB,
    },
    dimms: dimms(6, 32, 4_800),
    disks: [nvme(2, 'SAMSUNG MZQL2960HCJR-00A07', TB_0_96, true)],
    ports: [fast(4, 25_000)],
  },
  'ovh-hgr-hci-i2': {
    vendor: 'Intel Corporation',
    product: 'M50FCP2SBSTD',
    bios: AMI,
    cpu: { ...XEON5, modelName: 'INTEL(R) XEON(R) GOLD 6526Y', coresPerSocket: 16 },
    dimms: dimms(16, 32, 5_200),
    disks: [
      nvme(2, 'SAMSUNG MZQL2960HCJR-00A07', TB_0_96, true),
      nvme(6, 'MTFDKCC3T8TFR', TB_3_84),
    ],
    ports: [fast(4, 25_000)],
  },
  'ovh-hgr-stor-1': {
    vendor: 'Intel Corporation',
    product: 'M50FCP1UR',
    bios: AMI,
    cpu: { ...XEON5, modelName: 'INTEL(R) XEON(R) GOLD 6554S', coresPerSocket: 36, sockets: 1 },
    dimms: dimms(8, 32, 5_200),
    disks: [
      nvme(2, 'SAMSUNG MZQL2960HCJR-00A07', TB_0_96, true),
      nvme(2, 'SAMSUNG MZWLO15THBLA-00A07', 15_362_991_415_296),
      hdd22(24, 'SAS'),
    ],
    ports: [fast(4, 25_000)],
  },
  'dell-r660-10nvme': {
    ...DEFAULT_SERVER_MODELS[0]!,
    dimms: dimms(16, 64, 4_800),
    disks: [BOSS, nvme(10, 'KIOXIA KCD8XRUG3T84', TB_3_84)],
  },
  'dell-r760-24nvme': {
    vendor: 'Dell Inc.',
    product: 'PowerEdge R760',
    bios: DEFAULT_SERVER_MODELS[0]!.bios,
    cpu: { ...XEON5, modelName: 'INTEL(R) XEON(R) GOLD 6530', coresPerSocket: 32 },
    dimms: dimms(16, 64, 4_800),
    disks: [BOSS, nvme(24, 'KIOXIA KCD8XRUG3T84', TB_3_84)],
    ports: [fast(2, 25_000)],
  },
  'hpe-dl360-gen11-8sff': {
    vendor: 'HPE',
    product: 'ProLiant DL360 Gen11',
    bios: { vendor: 'HPE', version: '2.22', date: '2024-06-19' },
    cpu: { ...XEON5, modelName: 'INTEL(R) XEON(R) SILVER 4510', coresPerSocket: 12 },
    dimms: dimms(4, 32, 4_400),
    disks: [
      {
        count: 6,
        model: 'EG002400JWJNT',
        firmware: 'HPD4',
        transport: 'SAS',
        rpm: 10_000,
        sizeBytes: 2_400_476_553_216,
      },
      { ...BOSS, model: 'HPE NS204i-u Gen11 Boot Controller', firmware: '1.2.14.1017' },
    ],
    ports: [gigabit(8)],
  },
  'supermicro-sys-222h-tn': {
    vendor: 'Supermicro',
    product: 'SYS-222H-TN',
    bios: AMI,
    cpu: {
      ...XEON5,
      modelName: 'Intel(R) Xeon(R) 6780E',
      coresPerSocket: 144,
      threadsPerCore: 1,
      model: 175,
      stepping: 3,
      cacheBytes: 108 * MIB,
    },
    dimms: dimms(16, 64, 6_400),
    disks: [
      nvme(2, 'SAMSUNG MZ1L2960HCJR-00A07', TB_0_96, true),
      nvme(8, 'MTFDKCC7T6TGP', 2 * TB_3_84),
    ],
    ports: [fast(2, 100_000)],
  },
  'metal-m3-large': {
    vendor: 'Dell Inc.',
    product: 'PowerEdge R6515',
    bios: DEFAULT_SERVER_MODELS[0]!.bios,
    cpu: {
      ...ZEN4,
      modelName: 'AMD EPYC 7502P 32-Core Processor',
      coresPerSocket: 32,
      family: 23,
      model: 49,
      stepping: 0,
      baseKhz: 2_500_000,
      maxKhz: 3_350_000,
    },
    dimms: dimms(8, 32, 3_200),
    disks: [{ ...BOSS, count: 2, model: 'MTFDDAK240TCB' }, nvme(2, 'MTFDHAL3T8TCT', TB_3_84)],
    ports: [fast(2, 25_000)],
  },
  'edge-nuc-3': {
    vendor: 'Intel(R) Client Systems',
    product: 'NUC11TNHi5',
    bios: { vendor: 'Intel Corp.', version: 'TNTGL357.0064', date: '2022-03-31' },
    cpu: {
      ...XEON5,
      modelName: '11th Gen Intel(R) Core(TM) i5-1135G7 @ 2.40GHz',
      sockets: 1,
      coresPerSocket: 4,
      model: 140,
      stepping: 1,
      cacheBytes: 8 * MIB,
    },
    dimms: dimms(2, 16, 3_200, false),
    disks: [nvme(1, 'Samsung SSD 980 PRO 1TB', 1_000_204_886_016, true)],
    ports: [{ ...gigabit(1), driver: 'igc', deviceId: '0x15f2', speedMbps: 2_500 }],
  },
}
