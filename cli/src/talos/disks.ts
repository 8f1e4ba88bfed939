/** Builds the inventory section "disks" from Talos resources. Pure. */
import {
  compact,
  type DiskIdentifiers,
  identifyDisks,
  LABEL_PREFIX,
  pciAddressOf,
  type UsageVerdict,
  usageByContent,
} from '@keelson/shared/hardware'
import {
  byName,
  type DiskFacts,
  type DiskPartition,
  type DiskTransport,
  type PhysicalDisk,
} from '@keelson/shared/model'
import type { TalosResource } from './connection.ts'
import { asBoolean, asTexts, asWholeNumber, type Spec, textOf } from './spec.ts'
import type { TalosView } from './view.ts'

const TRANSPORTS: Readonly<Record<string, DiskTransport>> = {
  nvme: 'NVME',
  virtio: 'VIRTIO',
  mmc: 'MMC',
  sas: 'SAS',
  sata: 'SATA',
  ata: 'SATA',
  fc: 'FC',
  iscsi: 'ISCSI',
  usb: 'USB',
}

/** Talos's names of contents where blkid has others. */
const CONTENTS: Readonly<Record<string, string>> = {
  'lvm2-pv': 'LVM2_member',
  zfs: 'zfs_member',
  luks: 'crypto_LUKS',
  bluestore: 'ceph_bluestore',
}

interface TalosDisk extends DiskIdentifiers {
  readonly spec: Spec
}

/** Section "disks". */
export function diskFacts({ list, gap }: Pick<TalosView, 'gap' | 'list'>): DiskFacts {
  const volumes = list('volumes')
  const [system] = list('systemDisk')
  const systemDisk = system && textOf(system.spec, 'diskID')
  const found = list('disks').filter(isPhysical).map(marksOf)
  const partitionsOf = (disk: string) =>
    volumes.filter(({ spec }) => textOf(spec, 'parent') === disk).map(partitionOf)

  const identified = identifyDisks(
    found.map((raw) => ({
      raw,
      label: partitionsOf(raw.kernelName)
        .find(({ label }) => label?.startsWith(LABEL_PREFIX))
        ?.label?.slice(LABEL_PREFIX.length),
      place: textOf(raw.spec, 'bus_path') ?? raw.kernelName,
    })),
    gap,
  )

  const disks = identified.map(({ uid, identity, serial, wwid, members }): PhysicalDisk => {
    const { raw } = members[0]!
    const { kernelName, spec } = raw
    const partitions = partitionsOf(kernelName).sort((a, b) => a.number - b.number)
    const own = volumes.find(({ id }) => id === kernelName)
    const verdict =
      kernelName === systemDisk
        ? ({ usage: 'OS', signature: 'Talos' } as const)
        : usageOf(kernelName, own?.spec, partitions, gap)

    return compact({
      uid,
      identity,
      kernelName,
      serial,
      wwid,
      partitions,
      holders: [],
      paths: members.map(({ raw: { kernelName: name, spec: path } }) =>
        compact({ kernelName: name, pciAddress: pciAddressOf(textOf(path, 'bus_path')) }),
      ),
      links: asTexts(spec.symlinks).toSorted(byName),
      model: textOf(spec, 'model'),
      firmware: textOf(spec, 'firmware_version'),
      transport: raw.transport,
      sizeBytes: raw.sizeBytes,
      logicalBlockBytes: asWholeNumber(spec, 'sector_size'),
      // Talos leaves out what is false.
      rotational: asBoolean(spec, 'rotational') ?? false,
      readOnly: asBoolean(spec, 'readonly'),
      namespaceId: raw.namespaceId,
      usage: verdict?.usage,
      signature: verdict?.signature ?? '',
    })
  })

  noteMissing(disks, gap)
  return { disks }
}

/** What Talos has for some disks only: one gap for each kind of fact. */
function noteMissing(disks: readonly PhysicalDisk[], gap: TalosView['gap']): void {
  const without = (lacks: (disk: PhysicalDisk) => boolean) =>
    disks
      .filter(lacks)
      .map(({ kernelName }) => kernelName)
      .join(', ')

  const note = (fact: string, names: string, rest = '') => {
    if (names !== '') gap(`disks.${fact}`, `Talos has none for ${names}${rest}`)
  }

  const other = ', whose identity and uid differ from those that an agent reports'
  note(
    'serial',
    without(({ serial }) => serial === undefined),
    other,
  )
  note(
    'firmware',
    without(({ firmware }) => firmware === undefined),
  )
  note(
    'transport',
    without(({ transport }) => transport === undefined),
  )
  note(
    'startBytes',
    without(({ partitions }) => partitions.some(({ startBytes }) => startBytes === undefined)),
  )

  const cut = without(({ model, transport }) => transport === 'SATA' && model?.length === 16)
  if (cut !== '') gap('disks.model', `the kernel keeps 16 characters for ${cut}`)
}

/** Volumes, arrays and loop devices are disks to Talos; optical drives too. */
function isPhysical({ spec }: TalosResource): boolean {
  return textOf(spec, 'bus_path') !== '/virtual' && asBoolean(spec, 'cdrom') !== true
}

function marksOf({ id, spec }: TalosResource): TalosDisk {
  // The kernel numbers the namespaces of a controller in the order of their ids.
  const namespace = /^nvme\d+n(\d+)$/.exec(id)?.[1]
  return {
    kernelName: id,
    kernelModel: textOf(spec, 'model'),
    serial: textOf(spec, 'serial'),
    wwid: textOf(spec, 'wwid'),
    transport: TRANSPORTS[textOf(spec, 'transport') ?? ''],
    sizeBytes: asWholeNumber(spec, 'size'),
    namespaceId: namespace === undefined ? undefined : Number(namespace),
    spec,
  }
}

function partitionOf({ id, spec }: TalosResource): DiskPartition {
  return compact({
    number: asWholeNumber(spec, 'partition_index') ?? 0,
    kernelName: id,
    startBytes: asWholeNumber(spec, 'offset'),
    sizeBytes: asWholeNumber(spec, 'size'),
    type: textOf(spec, 'partition_type')?.toLowerCase(),
    uuid: textOf(spec, 'partition_uuid')?.toLowerCase(),
    label: textOf(spec, 'partition_label'),
    content: contentOf(spec),
    holders: [],
  })
}

function contentOf(spec: Spec | undefined): string | undefined {
  const name = spec && textOf(spec, 'name')
  return name === undefined ? undefined : (CONTENTS[name] ?? name)
}

/**
 * What is on a disk says what it is used for. Nothing recognised is not yet FREE: that both ends
 * are zeros is a promise only an agent can make.
 */
function usageOf(
  disk: string,
  own: Spec | undefined,
  partitions: readonly DiskPartition[],
  gap: TalosView['gap'],
): UsageVerdict | undefined {
  const name = contentOf(own)
  if (name === undefined && partitions.length === 0) {
    const seen = own === undefined ? 'has not examined it' : 'recognises nothing on it'
    gap(`disks[${disk}].usage`, `Talos ${seen}; only an agent can see that a disk is free`)
    return undefined
  }

  const table = name === 'gpt' ? 'gpt' : name === 'mbr' ? 'dos' : undefined
  return usageByContent(disk, partitions, {
    signatures: name === undefined || table !== undefined ? [] : [name],
    ...(table && { table }),
    blank: false,
    partitions: new Map(
      partitions.map(({ number, content, type }) => [
        number,
        { signatures: content === undefined ? [] : [content], ...(type && { type }) },
      ]),
    ),
  })
}
