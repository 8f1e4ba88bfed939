/**
 * The server of the `dkms` scenario. It is a container, because an emulated CPU would compile for
 * hours. It reports the release of its installed kernel, and its modprobe only records the version.
 * `loadOnRealKernel` then boots that kernel with the modules.
 */
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Container } from '../containers.ts'
import { PREPARE } from '../fresh-containers.ts'
import { linbitPackage } from '../linbit-packages.ts'

/** Holds the release that `uname -r` prints. */
export const RELEASE_FILE = '/etc/lab-kernel'

const STAND_INS: Readonly<Record<string, string>> = {
  'usr/bin/uname': `if [ "$1" = -r ]; then cat ${RELEASE_FILE}; else uname.real "$@"; fi`,
  'usr/local/sbin/modinfo': 'exec /usr/sbin/modinfo -k "$(uname -r)" "$@"',
  'usr/local/sbin/depmod': 'exec /usr/sbin/depmod "$(uname -r)"',
  'usr/local/sbin/modprobe':
    '[ "$*" != drbd ] || modinfo -F version drbd >/sys/module/drbd/version',
}

/** Signs the packages in /srv/linbit with a new key, in the layout of LINBIT's server. */
const PUBLISH = `
  export GNUPGHOME=$(mktemp -d)
  trap 'gpgconf --kill gpg-agent; rm -rf "$GNUPGHOME"' EXIT
  gpg --batch --passphrase '' --quick-generate-key lab rsa2048 sign never
  gpg --armor --export >../package-signing-pubkey.asc

  index=drbd-9/binary-amd64/Packages
  dpkg-scanpackages . | install -D -m 644 /dev/stdin dists/proxmox-9/$index
  cd dists/proxmox-9
  printf 'Suite: proxmox-9\\nComponents: drbd-9\\nDate: %s\\nSHA256:\\n %s %s %s\\n' \\
    "$(date -Ru)" $(sha256sum $index | cut -c1-64) $(stat -c %s $index) $index | gpg --clearsign >InRelease
  gpg --with-colons --fingerprint | awk -F: '$1 == "fpr" { print $10 }'`

const INIT = `#!/busybox sh
/busybox mount -t sysfs none /sys
for module in /*.ko; do /busybox insmod $module; done
/busybox grep -H . /sys/module/drbd*/version
/busybox reboot -f
`

function shell(cwd: string, script: string): string {
  return execFileSync('bash', ['-ec', script], { cwd, encoding: 'utf8', stdio: 'pipe' }).trim()
}

/** Installs the stand-ins, and returns the kernel's release. */
export async function prepareServer(server: Container): Promise<string> {
  await server.ok(`${PREPARE}
    rm /sys/module/drbd/version
    cp /usr/bin/uname /usr/bin/uname.real`)

  for (const [path, script] of Object.entries(STAND_INS)) {
    writeFileSync(join(server.root, path), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  }

  return await server.ok(`ls /lib/modules | tee ${RELEASE_FILE}`)
}

/** Creates the repository file:/srv/linbit on the server, and returns its key's fingerprint. */
export function publishLinbitPackages(server: Container): string {
  const directory = join(server.root, 'srv/linbit/public')
  mkdirSync(directory, { recursive: true })

  for (const name of ['drbd-dkms', 'drbd-utils'] as const) {
    copyFileSync(linbitPackage(name), join(directory, `${name}.deb`))
  }

  return shell(directory, PUBLISH)
}

/** Boots the server's kernel in QEMU, loads what its modprobe selects, and returns the console. */
export async function loadOnRealKernel(server: Container, kernel: string): Promise<string> {
  await server.ok(`mkdir -p /srv/initrd/sys
    /usr/sbin/modprobe -S ${kernel} --show-depends drbd_transport_tcp |
      awk '$1 == "insmod" && !seen[$2]++ { print 100 + NR, $2 }' |
      while read -r order file; do xz -dcf $file >/srv/initrd/$order.ko; done`)

  const directory = join(server.root, 'srv/initrd')
  writeFileSync(join(directory, 'init'), INIT, { mode: 0o755 })

  return shell(
    directory,
    `cp "$(command -v busybox)" .
    find . | busybox cpio -o -H newc >../initrd.cpio
    timeout 600 qemu-system-x86_64 -nodefaults -display none -serial stdio -no-reboot -cpu max -m 512 \\
      -kernel ../../boot/vmlinuz-${kernel} -initrd ../initrd.cpio -append 'console=ttyS0 quiet no_timer_check panic=1'`,
  )
}
