/**
 * A simulated Proxmox node: real sshd, Perl and qemu-img, with a `qm` and a storage library that
 * follow the output and signatures of qemu-server 9.2 and pve-storage.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { startSshServer } from '@keelson/shared/testing'

/** The node. */
export interface SimulatedProxmox extends AsyncDisposable {
  /** The flags of `vm import` that reach it. */
  readonly flags: string
  /** The volume "lvm:a" is the file "lvm/a", or "lvm/a.inactive". */
  path(name: string): string
  /** "100.conf" defines a VM, and "100.running" starts it. qemu-img first runs "hook". */
  write(name: string, content: string | Buffer): void
}

const FILES = {
  'bin/qm': `#!/bin/sh
    cd "$PVE"
    status() { [ -e $1.running ] && echo running || echo stopped; }
    [ $1 = list ] || exec echo "status: $(status $2)"
    row() { printf '%10s %-20s %-10s %-10s %12s %-10s\\n' "$@"; }
    row VMID NAME STATUS 'MEM(MB)' 'BOOTDISK(GB)' PID
    for id in $(basename -s .conf *.conf); do
      name=$(sed -n '/^name: /{s///p;q}' $id.conf)
      row $id "\${name:-VM $id}" $(status $id) 512 0.00 0
    done`,
  'bin/cat': `#!/bin/sh
    case $1 in /etc/pve/qemu-server/*) set -- "$PVE/\${1##*/}"; esac
    exec /bin/cat "$@"`,
  'bin/qemu-img': `#!/bin/sh
    . "$PVE/hook"
    exec /usr/bin/qemu-img "$@"`,
  hook: '',
  'PVE/Storage.pm': `package PVE::Storage;
    sub config { return {} }
    sub path { my $path = "$ENV{PVE}/" . $_[1] =~ s{:}{/}r; wantarray ? ($path, 100, 'images') : $path }
    sub parse_volname { ('images', '', 100, undef, undef, 0, $_[1] =~ /qcow2$/ ? 'qcow2' : 'raw') }
    sub activate_volumes { for (@{$_[1]}) { my $path = path({}, $_); rename "$path.inactive", $path } }
    sub deactivate_volumes { for (@{$_[1]}) { my $path = path({}, $_); rename $path, "$path.inactive" } }
    1;`,
} as const

/** Starts it on loopback, with its files in `directory`. */
export async function startProxmox(directory: string): Promise<SimulatedProxmox> {
  const path = (name: string): string => join(directory, name)

  function write(name: string, content: string | Buffer): void {
    mkdirSync(dirname(path(name)), { recursive: true })
    writeFileSync(path(name), content, { mode: 0o755 })
  }

  for (const [name, content] of Object.entries(FILES)) write(name, content)
  const { address, fingerprint, keyFile, stop } = await startSshServer(
    `SetEnv HOME=${directory} PVE=${directory} PERL5LIB=${directory} PATH=${path('bin')}:/usr/bin:/bin`,
  )

  const login = `--identity-file ${keyFile} --host-key ${fingerprint}`
  const flags = `--from ssh://root@127.0.0.1:${address.port} ${login}`
  return { flags, path, write, [Symbol.asyncDispose]: stop }
}
