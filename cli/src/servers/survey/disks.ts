/** Surveys a server's disks and what they hold. */
import type { SurveySection } from './survey-host.ts'

/** A whole disk. */
export interface DiskFacts {
  /** The kernel's name, which can change at a reboot. */
  readonly name: string
  /** All paths to it, the most stable first. */
  readonly paths: readonly string[]
  readonly sizeBytes: number
  readonly model: string
  /** The signatures on it and on its partitions, with their mount points. */
  readonly content: string
  /** `blank` means zeros at both ends. `busy` means mounted, held or read-only. */
  readonly state: 'blank' | 'data' | 'partitioned' | 'busy'
  /** Its worldwide ID, if it has one. */
  readonly wwid: string
  /** Removable media, and LUNs of a SAN. */
  readonly isExternal: boolean
}

/** A server's block devices. */
export interface StorageFacts {
  readonly disks: readonly DiskFacts[]
  readonly hasDrbdDevices: boolean
}

interface BlockDevice {
  readonly name: string
  readonly size: number | string
  readonly model: string | null
  readonly fstype: string | null
  readonly pttype: string | null
  readonly mountpoint: string | null
  readonly children?: readonly BlockDevice[]
}

const SCRIPT = String.raw`
  say devices "$(lsblk -J -b -o NAME,SIZE,MODEL,FSTYPE,PTTYPE,MOUNTPOINT | tr -d '\n')"
  find /dev/disk/by-id -type l -printf 'disk-link\t%l %p\n'
  lsblk -dnbr -o KNAME,TYPE,SIZE,RO,RM,TRAN | while read -r name type size readonly removable bus; do
    case $name in drbd*) say drbd-device yes; continue ;; zd* | zram* | nbd* | rbd* | fd*) continue ;; esac
    [ "$type" = disk ] && [ "$size" -gt 1048576 ] || continue
    set -- /sys/block/$name/*/partition
    # 128 is O_EXCL, which fails on a device that the kernel uses.
    if [ "$readonly" = 1 ] || ! perl -e 'exit !sysopen D, shift, 128' /dev/$name; then state=busy
    elif [ -e "$1" ]; then state=partitioned
    elif cmp -s -n 1M /dev/$name /dev/zero &&
      cmp -s -n 1M -i $((size - 1048576)):0 /dev/$name /dev/zero; then state=blank
    else state=data
    fi
    say disk "$name $state $removable $bus $(cat /sys/block/$name/wwid || cat /sys/block/$name/device/wwid)"
  done`

/** Finds the `StorageFacts`. */
export const storageSection: SurveySection<StorageFacts> = {
  script: SCRIPT,

  parse({ all, has, one }) {
    const devices: BlockDevice[] = JSON.parse(one('devices') || '{}').blockdevices ?? []
    return {
      disks: all('disk').map((line) => diskOf(line, all('disk-link'), devices)),
      hasDrbdDevices: has('drbd-device'),
    }
  },
}

function diskOf(
  line: string,
  links: readonly string[],
  devices: readonly BlockDevice[],
): DiskFacts {
  const [name = '', state, removable, bus = '', wwid = ''] = line.split(' ')
  const prefix = `../../${name} `
  const stable = links
    .filter((link) => link.startsWith(prefix) && !link.includes('/lvm-pv-uuid-'))
    .map((link) => link.slice(prefix.length))

  const device = devices.find((one) => one.name === name)

  return {
    name,
    paths: [...stable.sort(), `/dev/${name}`],
    sizeBytes: Number(device?.size ?? 0),
    model: device?.model?.trim() ?? '',
    content: device ? [...new Set(contentsOf(device))].join(', ') : '',
    state: state as DiskFacts['state'],
    wwid: /^(naa|eui|uuid)\./.test(wwid) ? wwid : '',
    isExternal: removable === '1' || ['fc', 'fcoe', 'iscsi', 'usb'].includes(bus),
  }
}

function contentsOf(device: BlockDevice): string[] {
  const { children = [], fstype, mountpoint, pttype } = device
  const own = mountpoint ? `${fstype ?? 'mounted'} on ${mountpoint}` : (fstype ?? pttype)
  return [...(own ? [own] : []), ...children.flatMap(contentsOf)]
}
