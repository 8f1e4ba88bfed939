/**
 * Checks that a server keeps its storage modules across a reboot. DKMS can fail to build them for a
 * new kernel, which then starts with the in-tree DRBD 8.4, or without ZFS.
 */
import type { RemoteHost } from '@keelson/shared/exec'

/** What DRBD's build needs to adapt its source to a kernel. drbd-dkms does not depend on these. */
export const DRBD_BUILD_TOOLS: readonly string[] = ['coccinelle', 'gcc', 'libc6-dev', 'perl']

/** Prints "kernel module loaded-version next-version". GRUB boots the newest kernel by default. */
const SCRIPT = String.raw`
  export PATH="$PATH:/usr/sbin:/sbin"
  kernel=$(uname -r)
  for one in $(ls /lib/modules | sort -V); do [ ! -e "/boot/vmlinuz-$one" ] || kernel=$one; done
  for module in drbd zfs; do
    loaded=$(cat /sys/module/$module/version) || continue
    printf '%s %s %s %s\n' "$kernel" $module "$loaded" "$(modinfo -k "$kernel" -F version $module)"
  done`

/** Why the server could not open its volumes after a reboot; empty if it could. */
export async function checkNextKernel(host: Pick<RemoteHost, 'run'>): Promise<string> {
  const lines = (await host.run(SCRIPT)).split('\n').filter(Boolean)
  for (const [kernel, module = '', loaded = '', next = ''] of lines.map((line) =>
    line.split(' '),
  )) {
    if (Number.parseInt(next, 10) >= Number.parseInt(loaded, 10)) continue

    const name = module.toUpperCase()
    const found = next === '' ? `no ${name} module` : `${name} ${next} instead of ${loaded}`
    const packages = [`linux-headers-${kernel}`, ...(module === 'drbd' ? DRBD_BUILD_TOOLS : [])]
    return `its next kernel, ${kernel}, has ${found}; install ${packages.join(' ')} and run: dkms autoinstall -k ${kernel}`
  }

  return ''
}
