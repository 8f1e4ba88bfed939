/** Fresh Debian servers as containers, in which a kubelet runs without changing this machine. */
import { mkdtempDisposable } from 'node:fs/promises'
import { runCommand } from '../kubernetes/node/command.ts'
import { type Containers, startContainers } from './containers.ts'
import { build, DETACH, PREPARE } from './fresh-containers.ts'
import { addKubeadms } from './platform-downloads.ts'

/** Unpacks the image `$0`, and adds the packages of `platform install` to its mirror. */
const UNPACK = String.raw`
  unsquashfs -q -n -f -d . "$0/root.squashfs"
  cp -r "$0/mirror" srv/mirror
  missing=$(apt-get -o Dir::State::status="$PWD/var/lib/dpkg/status" -o Dir::Cache::pkgcache= install --simulate \
    --no-install-recommends curl haproxy ipset | awk '$1 == "Inst" { print $2 }')
  cd srv/mirror
  apt-get download -qq -o APT::Sandbox::User=root $missing
  for name in $missing; do
    mv "$name"_*.deb $name.deb
    dpkg-deb --field $name.deb
    printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' $name.deb $(stat -c %s $name.deb) $(sha256sum <$name.deb | cut -c1-64)
  done >>Packages`

const ADAPT = String.raw`
  for top in $(findmnt -nt cgroup -o TARGET); do mount -o remount,bind,rw $top; done
  # The kernel's settings are read-only here. The kubelet writes none if it reads its own values.
  for setting in kernel/keys/root_maxbytes=25000000 kernel/keys/root_maxkeys=1000000 kernel/panic=10 \
    kernel/panic_on_oops=1 vm/overcommit_memory=1 vm/panic_on_oom=0; do
    file=$(mktemp -p /run)
    echo $setting | cut -d= -f2 >$file
    mount --bind $file /proc/sys/$(echo $setting | cut -d= -f1)
  done
  ln -sf null /dev/kmsg
  mount --make-rshared /
  ip route | awk '$1 == "default" { print "nameserver", $3 }' >/etc/resolv.conf

  # The machine may lack CAP_SYS_RESOURCE, and its disk is not the server's to manage.
  mkdir -p /etc/containerd/conf.d /etc/kubelet.conf.d
  printf '%s\n' 'version = 3' '[plugins."io.containerd.cri.v1.runtime"]' 'restrict_oom_score_adj = true' \
    >/etc/containerd/conf.d/lab.toml
  printf '%s\n' 'apiVersion: kubelet.config.k8s.io/v1beta1' 'kind: KubeletConfiguration' 'oomScoreAdj: 0' 'failCgroupV1: false' \
    'evictionHard: { nodefs.available: 0%, imagefs.available: 0% }' >/etc/kubelet.conf.d/lab.conf

  # This machine may have cgroup v1, which the checks of the CLI refuse.
  if [ ! -e /sys/fs/cgroup/cgroup.controllers ]; then
    mount -o remount,rw /sys/fs/cgroup
    touch /sys/fs/cgroup/cgroup.controllers
  fi

  # The agent must neither see the pretended modules nor have a mount namespace.
  printf '[Service]\nExecStartPre=rm -rf /sys/module/drbd /sys/module/openvswitch\n' |
    install -D -m 644 /dev/stdin /etc/systemd/system/keelson-agent.service.d/lab.conf
  rm -r /etc/systemd/system/keelson-.service.d
  systemctl daemon-reexec`

/** Boots the servers. */
export async function startPlatformContainers(
  names: readonly string[],
  subnet?: string,
): Promise<Containers> {
  await using stack = new AsyncDisposableStack()
  const { path: image } = stack.use(await mkdtempDisposable('/var/tmp/keelson-image-'))
  await runCommand('bash', ['-ec', UNPACK, build('test/lab/image/fresh')], { cwd: image })
  await addKubeadms(image)

  const site = await startContainers({ names, subnet, image, kubelet: true })
  stack.defer(async () => {
    await Promise.allSettled(names.map((name) => site.server(name).ok(DETACH)))
    await site.stop()
  })
  for (const name of names) await site.server(name).ok(PREPARE + ADAPT)

  const running = stack.move()
  return { ...site, stop: () => running.disposeAsync() }
}
