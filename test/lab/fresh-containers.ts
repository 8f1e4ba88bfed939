/**
 * Fresh Debian servers for `cluster init`, as containers with a file system at /mnt. The DRBD and
 * Open vSwitch kernel modules are only pretended, so no volume can be replicated. They share this
 * machine's loop devices, so one server's volumes keep another's pool at the same path busy.
 */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { type Containers, startContainers } from './containers.ts'

/** Makes a running container look like a server, with /srv/mirror as its APT source. */
export const PREPARE = `
  echo 'deb [trusted=yes] file:/srv/mirror ./' >/etc/apt/sources.list
  mkdir -p /sys/module 2>/dev/null || { [ "$(stat -fc %T /sys)" = tmpfs ]; mount -o remount,rw /sys; mkdir /sys/module; }
  mount -t tmpfs none /sys/module
  mkdir /sys/module/drbd /sys/module/openvswitch
  echo 9.3.0 >/sys/module/drbd/version
  printf '#!/bin/sh\\necho 9.3.0\\n' >/usr/local/sbin/modinfo && chmod +x /usr/local/sbin/modinfo
  # The agent must not be deceived.
  mkdir -p /etc/systemd/system/keelson-.service.d
  printf '[Service]\\nTemporaryFileSystem=/sys/module\\n' >/etc/systemd/system/keelson-.service.d/lab.conf
  mount --bind /proc/sys/net /proc/sys/net && mount -o remount,bind,rw /proc/sys/net
  # The agent must see the container's interfaces.
  mkdir /run/sysfs && mount -t sysfs -o ro none /run/sysfs
  for part in class/net devices; do mount --bind /run/sysfs/$part /sys/$part; done
  mknod /dev/loop-control c 10 237
  for minor in $(seq 0 63); do mknod /dev/loop$minor b 7 $minor; done
  truncate -s 1G /srv/disk && mkfs.ext4 -q /srv/disk && mount -o loop /srv/disk /mnt`

/** Loop devices outlive a container. */
export const DETACH = `systemctl stop keelson-agent || true
  find /mnt -type f -exec losetup -nO NAME -j {} ';' | xargs -r losetup -d`

/** Runs a build script of the checkout, and returns the path that it prints. */
export function build(script: string, ...args: readonly string[]): string {
  return execFileSync(resolve(import.meta.dirname, '../..', script), args, {
    encoding: 'utf8',
  }).trim()
}

/** Boots the servers, with the packages of `image/fresh` as their only APT source. */
export async function startFreshContainers(names: readonly string[]): Promise<Containers> {
  await using stack = new AsyncDisposableStack()
  const fresh = build('test/lab/image/fresh')
  const image = mkdtempSync('/var/tmp/keelson-image-')
  stack.defer(() => rmSync(image, { recursive: true }))
  execFileSync('unsquashfs', ['-q', '-n', '-f', '-d', image, join(fresh, 'root.squashfs')])
  cpSync(join(fresh, 'mirror'), join(image, 'srv/mirror'), { recursive: true })

  const site = await startContainers({ names, image })
  stack.defer(async () => {
    await Promise.allSettled(names.map((name) => site.server(name).ok(DETACH)))
    await site.stop()
  })
  for (const name of names) await site.server(name).ok(PREPARE)
  const running = stack.move()
  return { ...site, stop: () => running.disposeAsync() }
}
