/** Collects what a full setup must know about a server, in addition to the enrollment survey. */
import { isIPv4 } from 'node:net'
import type { RemoteHost } from '@keelson/shared/exec'
import type { Survey } from '../ssh/index.ts'
import { parseRecord, RECORD_FILE, type SetupRecord } from './record.ts'

/** A whole disk. */
export interface DiskFacts {
  /** The kernel's name, which can change at a reboot. */
  readonly name: string
  /** All paths to it, the most stable first. */
  readonly paths: readonly string[]
  /** `blank` means zeros at both ends. `busy` means mounted, held or read-only. */
  readonly state: 'blank' | 'data' | 'partitioned' | 'busy'
  /** Its worldwide ID, if it has one. */
  readonly wwid: string
  /** Removable media, and LUNs of a SAN. */
  readonly isExternal: boolean
}

/** A network interface. */
export interface LinkFacts {
  readonly name: string
  readonly mtuBytes: number
  /** Global IPv4 addresses with their prefix lengths. */
  readonly addresses: readonly string[]
  /** The addresses that come from DHCP, without prefix lengths. */
  readonly leased: readonly string[]
}

/** An IPv4 route, as `ip -j route` prints it. */
export interface RouteFacts {
  readonly dst: string
  readonly dev?: string
  readonly gateway?: string
}

/** The facts of one server. */
export interface Facts {
  readonly machineId: string
  /** Such as "debian 12". */
  readonly release: string
  readonly cpus: number
  readonly memoryBytes: number
  /** Free space in /var/lib. */
  readonly freeBytes: number
  readonly hasKvm: boolean
  readonly hasSecureBoot: boolean
  readonly isClockSynchronized: boolean
  /** Mean time of a small synchronous write in /var/lib. */
  readonly fsyncMs: number
  readonly hasDrbdDevices: boolean
  readonly runsOvn: boolean
  /** Such as "tcp/22". */
  readonly listening: readonly string[]
  readonly links: readonly LinkFacts[]
  readonly routes: readonly RouteFacts[]
  readonly dns: readonly string[]
  readonly disks: readonly DiskFacts[]
  readonly record: SetupRecord | undefined
}

/** Everything that the planner knows about a server. */
export interface SurveyedServer {
  readonly name: string
  readonly ssh: string
  /** What the workstation resolves the SSH host to. */
  readonly sshAddresses: readonly string[]
  readonly survey: Survey
  readonly facts: Facts
  readonly controlPlane: { readonly clusterId: string; readonly isManaged: boolean }
}

const FSYNC_WRITES = 20

const SCRIPT = String.raw`
  export PATH="$PATH:/usr/sbin:/sbin" LC_ALL=C
  say() { printf '%s\t%s\n' "$1" "$2"; }
  . /etc/os-release
  say release "$ID $VERSION_ID"
  say machine-id "$(cat /etc/machine-id)"
  say cpus "$(nproc)"
  read -r _ memory _ </proc/meminfo && say memory "$memory"
  say free "$(df -B1 --output=avail /var/lib | tail -n 1)"
  [ ! -c /dev/kvm ] || say kvm yes
  say secure-boot "$(od -An -tu1 -j4 /sys/firmware/efi/efivars/SecureBoot-*)"
  say synchronized "$(timedatectl show --value -p NTPSynchronized)"
  probe=$(mktemp -p /var/lib) &&
    say fsync "$(dd if=/dev/zero of="$probe" bs=4k count=${FSYNC_WRITES} oflag=dsync 2>&1 | tail -n 1)"
  rm -f "$probe"
  ! systemctl -q is-active ovn-controller ovn-northd || say ovn yes
  ss -Hlntu | while read -r protocol _ _ _ address _; do say listening "$protocol $address"; done
  say links "$(ip -j address)"
  say routes "$(ip -j -4 route)"
  cat /etc/resolv.conf /run/systemd/resolve/resolv.conf |
    while read -r key value _; do [ "$key" != nameserver ] || say dns "$value"; done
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
  done
  say record "$(base64 -w0 ${RECORD_FILE})"`

/** Inspects a server, and leaves nothing on it. */
export async function readFacts(host: RemoteHost): Promise<Facts> {
  return parseFacts(await host.run(SCRIPT))
}

interface IpLink {
  readonly ifname: string
  readonly mtu: number
  readonly addr_info: readonly { local: string; prefixlen: number; scope: string; dynamic?: true }[]
}

/** Parses the script's "name<TAB>value" lines. */
export function parseFacts(text: string): Facts {
  const lines = text.split('\n').map((line) => line.split('\t'))
  const all = (name: string): string[] =>
    lines.flatMap(([key, value = '']) => (key === name ? [value.trim()] : []))
  const one = (name: string): string => all(name)[0] ?? ''
  const fsyncSeconds = Number(/copied, (\S+) s/.exec(one('fsync'))?.[1] ?? 0)
  return {
    machineId: one('machine-id'),
    release: one('release'),
    cpus: Number(one('cpus')),
    memoryBytes: Number(one('memory')) * 1024,
    freeBytes: Number(one('free')),
    hasKvm: one('kvm') === 'yes',
    hasSecureBoot: one('secure-boot') === '1',
    isClockSynchronized: one('synchronized') === 'yes',
    fsyncMs: (fsyncSeconds * 1_000) / FSYNC_WRITES,
    hasDrbdDevices: one('drbd-device') === 'yes',
    runsOvn: one('ovn') === 'yes',
    listening: all('listening').map((socket) => socket.replace(/ .*:/, '/')),
    links: (JSON.parse(one('links') || '[]') as IpLink[]).map(linkOf),
    routes: JSON.parse(one('routes') || '[]'),
    dns: [...new Set(all('dns'))].filter((ip) => isIPv4(ip) && !/^(127|169\.254)\./.test(ip)),
    disks: all('disk').map((line) => diskOf(line, all('disk-link'))),
    record: parseRecord(Buffer.from(one('record'), 'base64').toString()),
  }
}

function linkOf(link: IpLink): LinkFacts {
  const addresses = link.addr_info
    .filter(({ local, scope }) => isIPv4(local) && scope === 'global')
    .map(({ local, prefixlen }) => `${local}/${prefixlen}`)
  const leased = link.addr_info.filter(({ dynamic }) => dynamic).map(({ local }) => local)
  return { name: link.ifname, mtuBytes: link.mtu, addresses, leased }
}

function diskOf(line: string, links: readonly string[]): DiskFacts {
  const [name = '', state, removable, bus = '', wwid = ''] = line.split(' ')
  const prefix = `../../${name} `
  const stable = links
    .filter((link) => link.startsWith(prefix) && !link.includes('/lvm-pv-uuid-'))
    .map((link) => link.slice(prefix.length))
  return {
    name,
    paths: [...stable.sort(), `/dev/${name}`],
    state: state as DiskFacts['state'],
    wwid: /^(naa|eui|uuid)\./.test(wwid) ? wwid : '',
    isExternal: removable === '1' || ['fc', 'fcoe', 'iscsi', 'usb'].includes(bus),
  }
}
