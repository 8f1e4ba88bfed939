/**
 * A test guest: a 32 MB disk that boots Debian's kernel and busybox through the BIOS. It has a
 * shell on its serial console, writes a counter to the disk with the serial "data", has the address
 * 10.1.0.11 and a guest agent, and shuts down on a power button event. A seed, if given, appears at
 * /seed, and its script is run as cloud-init would.
 */
import { execFileSync } from 'node:child_process'
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { toolPath } from '@keelson/shared/exec'

/** In the order in which they are loaded. */
const MODULES = [
  'virtio_ring',
  'virtio',
  'virtio_pci_legacy_dev',
  'virtio_pci_modern_dev',
  'virtio_pci',
  'virtio_blk',
  'failover',
  'net_failover',
  'virtio_net',
  'virtio_console',
  'button',
  'evdev',
  'serio_raw',
  'scsi_common',
  'scsi_mod',
  'virtio_scsi',
  'cdrom',
  'sr_mod',
  'isofs',
]

const INIT = `#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t devtmpfs dev /dev; mount -t proc proc /proc; mount -t sysfs sys /sys
for module in ${MODULES.join(' ')}; do insmod /$module.ko; done
ip link set eth0 up && ip address add 10.1.0.11/24 dev eth0
mkdir -p /run && qemu-ga -d -p /dev/vport*p1 -t /run -f /run/agent.pid
acpid
data=$(disk data)
count() {
  n=$(head -c 20 $data | tr -dc 0-9); n=\${n:-0}
  while :; do n=$((n + 1)); printf '%s\\n' $n | dd of=$data conv=fsync 2>/dev/null; sleep 0.1; done
}
[ "$data" ] && count &
seed() {
  until mount -t iso9660 -o ro /dev/sr0 /seed 2>/dev/null; do sleep 0.1; done
  hostname $(sed -n 's/.*"local-hostname": "\\(.*\\)".*/\\1/p' /seed/meta-data)
  head -c 2 /seed/user-data | grep -q '#!' && sh /seed/user-data
}
seed &
while :; do setsid cttyhack sh; done
`

/** Finds the disk with a serial. */
const DISK = `#!/bin/sh
for d in /sys/block/vd*; do [ "$(cat $d/serial)" != "$1" ] || echo /dev/\${d##*/}; done
`

/** Defines, writes or reads a TPM NV index that holds "keel", with raw TPM 2.0 commands. */
const TPM = `#!/bin/sh
owner=40000001 place=01500016 password=00000009400000090000000000
case $1 in
  define) command=0000012a$owner$password'0000000e'$place'000b0002000200000004' ;;
  write) command=00000137$owner$place$password'00046b65656c0000' ;;
  read) command=0000014e$owner$place$password'00040000' ;;
esac
exec 3<>/dev/tpm0
printf '8002%08x%s' $((6 + \${#command} / 2)) $command | xxd -r -p | dd bs=99 iflag=fullblock >&3 2>/dev/null
dd bs=99 count=1 <&3 2>/dev/null | tr -dc a-z; echo
`

const POWER_OFF = '#!/bin/sh\nsync; poweroff -f\n'
const BOOT = 'DEFAULT linux\nLABEL linux\nKERNEL vmlinuz\nINITRD initrd\nAPPEND '
const ARGUMENTS = 'console=ttyS0 quiet no_timer_check tsc=unstable memhp_default_state=online\n'

/** Copies shared libraries as needed: Debian has both a dynamic and a static busybox. */
const UNPACK = `
unpack() { package=$1; shift; dpkg-deb --fsys-tarfile $package | tar -x --wildcards "$@"; }
unpack linux-image-*.deb './boot/vmlinuz*' ${MODULES.map((name) => `'*/${name}.ko'`).join(' ')}
unpack qemu-guest-agent_*.deb ./usr/sbin/qemu-ga
find lib -name '*.ko' -exec mv -t root {} +
mv boot/vmlinuz* vmlinuz
cp usr/sbin/qemu-ga "$(command -v busybox)" root/bin
ldd root/bin/* | sed -n 's/.*[[:space:]]\\(\\/[^ ]*\\) (0x.*/\\1/p' | sort -u | xargs -r cp -L --parents -t root
`

/** Makes the disk in a new directory; returns its path. */
export function makeGuestImage(directory: string): string {
  const root = join(directory, 'root')
  const button = join(root, 'etc/acpi/PWRF')
  for (const path of ['bin', 'sbin', 'dev', 'seed', 'proc', 'sys', 'var/run', 'var/log']) {
    mkdirSync(join(root, path), { recursive: true })
  }

  mkdirSync(button, { recursive: true })

  const env = { ...process.env, PATH: toolPath() }
  const run = (file: string, ...args: string[]) =>
    execFileSync(file, args, { cwd: directory, env, encoding: 'utf8', stdio: 'pipe' })

  // Installing the kernel package would set up this host to boot it.
  const depends = run('apt-cache', 'depends', 'linux-image-cloud-amd64')
  const kernel = /Depends: (linux-image-\S+)/.exec(depends)?.[1]
  if (kernel === undefined) throw new Error('apt knows no linux-image-cloud-amd64')

  const packages = [kernel, 'qemu-guest-agent']
  run('apt-get', '-qq', '-o', 'APT::Sandbox::User=root', 'download', ...packages)
  run('sh', '-ec', UNPACK)

  for (const [path, text] of [
    [join(root, 'init'), INIT],
    [join(root, 'bin/disk'), DISK],
    [join(root, 'bin/tpm'), TPM],
    [join(button, '00000080'), POWER_OFF],
    // The guest agent runs this command to shut down.
    [join(root, 'sbin/shutdown'), POWER_OFF],
  ] as const) {
    writeFileSync(path, text)
    chmodSync(path, 0o755)
  }

  run('sh', '-ec', 'cd root; find . | busybox cpio -o -H newc | gzip -1 >../initrd')

  writeFileSync(join(directory, 'syslinux.cfg'), BOOT + ARGUMENTS)

  const image = join(directory, 'guest.img')
  run('mformat', '-C', '-i', image, '-t', '32', '-h', '64', '-s', '32', '::')
  run('syslinux', '--install', image)
  run('mcopy', '-i', image, 'vmlinuz', 'initrd', 'syslinux.cfg', '::')
  return image
}
