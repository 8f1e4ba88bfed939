/** What the document says of a machine. Some of its texts end up in paths, so all are checked. */
import { KeelsonError } from '@keelson/shared/errors'
import type { SeedFiles } from './cloud-init/index.ts'

/** How a guest sees a disk. */
export type DiskBus = 'Virtio' | 'Scsi' | 'Sata'

/** A disk of a machine. */
export interface DiskSpec {
  /** The guest finds it by this. */
  readonly name: string
  /** Name of its volume. */
  readonly volume: string
  readonly bus: DiskBus
  readonly isReadOnly: boolean
  /** What the guest is told at its first boot: the first disk has it, for both are needed then. */
  readonly seed?: Seed
}

/** A disk that the host makes itself. */
export interface Seed {
  readonly name: string
  readonly files: SeedFiles
}

/** A network card of a machine. */
export interface InterfaceSpec {
  readonly name: string
  readonly macAddress: string
  /** The bridge of the host that it is plugged into. */
  readonly bridge: string
  /** Which port of a network it is, as Open vSwitch is told; "" for none. */
  readonly port: string
  /** Largest packet; 0 leaves it to the bridge. */
  readonly mtuBytes: number
}

/** What a machine should be. */
export interface MachineSpec {
  /** For people. */
  readonly name: string
  /** Whether it should run now. */
  readonly isRunning: boolean
  /** Whether it starts again after it has ended by itself. */
  readonly restarts: 'Always' | 'OnFailure' | 'Never'
  readonly vcpus: number
  readonly memoryBytes: number
  /** "host-model", or a model that libvirt knows. */
  readonly cpuModel: string
  /** What it starts from; absent for BIOS. */
  readonly firmware?: 'Uefi' | 'UefiSecureBoot'
  /** 0 for ordinary memory. */
  readonly hugepageSizeBytes: number
  /** CPUs of the host that are its own; empty if it shares them. */
  readonly cpuIds: readonly number[]
  /** PCI addresses of the host's devices that are its own. */
  readonly devices: readonly string[]
  /** In the order in which it tries to boot from them. */
  readonly disks: readonly DiskSpec[]
  readonly interfaces: readonly InterfaceSpec[]
  /** How long it may take to shut down before it is switched off. */
  readonly stopSeconds: number
  /** How often somebody has asked for a start: a guest of an earlier one makes way. Absent is 0. */
  readonly starts?: number
  /** The higher starts first after a boot, and is the last to be killed for memory. Absent is 0. */
  readonly priority?: number
  /** Of its record, to be told back. */
  readonly generation?: number
  readonly hasTpm?: boolean
  /** Name of the volume that keeps what TPM and UEFI remember; absent leaves that on this host. */
  readonly firmwareVolume?: string
}

/** Seeds and what firmware remembers are told as disks: agents that do not know them refuse. */
interface ToldDisk extends Omit<DiskSpec, 'bus' | 'seed'> {
  readonly bus: DiskBus | 'Firmware'
  readonly files: SeedFiles | undefined
}

type Check = (value: unknown) => boolean
type Checks<T> = { readonly [K in keyof T]-?: Check }

const MIB = 2 ** 20
const isSwitch: Check = (value) => typeof value === 'boolean'
const oneOf =
  (...words: readonly unknown[]): Check =>
  (value) =>
    words.includes(value)
const text =
  (pattern: RegExp): Check =>
  (value) =>
    typeof value === 'string' && pattern.test(value)
const whole =
  (least: number, most = Number.MAX_SAFE_INTEGER): Check =>
  (value) =>
    Number.isSafeInteger(value) && Number(value) >= least && Number(value) <= most
const optional =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value)
const listOf =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.every(check)

/** XML has no way to write most control characters. */
const LABEL = text(/^\P{Cc}{1,253}$/u)
const MACHINE: Checks<Required<Omit<MachineSpec, 'firmwareVolume'>>> = {
  name: LABEL,
  isRunning: isSwitch,
  restarts: oneOf('Always', 'OnFailure', 'Never'),
  vcpus: whole(1, 4096),
  memoryBytes: whole(MIB),
  cpuModel: text(/^[\w.+-]{1,64}$/),
  firmware: oneOf(undefined, 'Uefi', 'UefiSecureBoot'),
  hugepageSizeBytes: (value) => value === 0 || (whole(4096)(value) && Number(value) % 1024 === 0),
  cpuIds: listOf(whole(0, 65_535)),
  devices: listOf(text(/^([\da-f]{4,8}:)?[\da-f]{2}:[01][\da-f]\.[0-7]$/i)),
  disks: Array.isArray,
  interfaces: Array.isArray,
  stopSeconds: whole(0, 86_400),
  starts: optional(whole(0)),
  priority: optional(Number.isSafeInteger),
  generation: optional(whole(0)),
  hasTpm: optional(isSwitch),
}
const DISK: Checks<ToldDisk> = {
  name: LABEL,
  volume: text(/^[a-z\d][a-z\d._-]{0,252}$/i),
  bus: oneOf('Virtio', 'Scsi', 'Sata', 'Firmware'),
  isReadOnly: isSwitch,
  files: (value) =>
    value === undefined ||
    Object.entries(Object(value)).every(
      ([name, content]) => /^[a-z\d-]{1,32}$/.test(name) && typeof content === 'string',
    ),
}
const INTERFACE: Checks<InterfaceSpec> = {
  name: LABEL,
  macAddress: text(/^[\da-f][02468ace](:[\da-f]{2}){5}$/i),
  bridge: text(/^(?!\.{1,2}$)[^\s/:\p{Cc}]{1,15}$/u),
  port: text(/^[\w.:-]{0,253}$/),
  mtuBytes: (value) => value === 0 || whole(68, 65_535)(value),
}

/** Reads the spec of an item. Raises INVALID_ARGUMENT that says where it is wrong. */
export function readMachineSpec(spec: object): MachineSpec {
  const machine = readFields('', MACHINE, spec)
  const told = machine.disks.map((disk, index) => readFields(`disks[${index}].`, DISK, disk))
  const firmwareVolume = told.find(({ bus }) => bus === 'Firmware')?.volume
  const interfaces = machine.interfaces.map((one, index) =>
    readFields(`interfaces[${index}].`, INTERFACE, one),
  )
  const volumes = told.map(({ volume }) => volume)
  const twice = volumes.find((volume, index) => volumes.indexOf(volume) !== index)
  if (twice !== undefined) throw refusal(`volume ${twice} is attached twice`)
  return {
    ...machine,
    ...(firmwareVolume && { firmwareVolume }),
    disks: guestDisks(told),
    interfaces,
  }
}

/** The disks with volumes; the one with files goes with the first of them. */
function guestDisks(disks: readonly ToldDisk[]): readonly DiskSpec[] {
  const seeds = disks.flatMap(({ files, volume }) => (files ? { name: volume, files } : []))
  return disks
    .flatMap(({ bus, files, ...disk }) => (files || bus === 'Firmware' ? [] : { ...disk, bus }))
    .map((disk, index) => ({
      ...disk,
      ...(index === 0 && seeds[0] && { seed: seeds[0] }),
    }))
}

function readFields<T>(place: string, checks: Checks<T>, value: unknown): T {
  const fields = Object(value) as T
  const keys = Object.keys(checks) as (keyof T & string)[]
  const wrong = keys.find((key) => !checks[key](fields[key]))
  if (wrong !== undefined)
    throw refusal(`${place}${wrong} ${JSON.stringify(fields[wrong]) ?? 'is missing,'} is wrong`)
  const given = keys.filter((key) => fields[key] !== undefined)
  return Object.fromEntries(given.map((key) => [key, fields[key]])) as T
}

/** Names of all volumes that it needs. */
export function volumesOf({ disks, firmwareVolume }: MachineSpec): readonly string[] {
  return [...disks.map(({ volume }) => volume), ...(firmwareVolume ? [firmwareVolume] : [])]
}

function refusal(problem: string): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', `VM refused: ${problem}`)
}
