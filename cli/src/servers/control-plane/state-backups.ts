/** Installs the timer with which each coordinator keeps recent backups of the cluster state. */
import type { RemoteHost } from '@keelson/shared/exec'
import { readSystemdFile, writeFiles } from '../host/index.ts'

/** Holds a backup for each of the last 24 hours and 7 days. */
export const STATE_BACKUP_DIRECTORY = '/var/backups/keelson-state'

const UNIT = 'keelson-state-backup'

/** Enables the timer on a server that runs a coordinator. */
export async function installStateBackups(host: RemoteHost): Promise<void> {
  await writeUnit(host, `${UNIT}.service`)
  await writeUnit(host, `${UNIT}.timer`)
  await host.run(`set -e
    install -d -m 700 -o keelson ${STATE_BACKUP_DIRECTORY}
    systemctl enable -q --now ${UNIT}.timer`)
}

/** Replaces the service where it is installed. A removed, masked or disabled backup stays so. */
export async function updateStateBackups(host: RemoteHost): Promise<void> {
  const found = await host.run(`[ ! -f /etc/systemd/system/${UNIT}.service ] || echo installed`)
  if (!found.includes('installed')) return

  await writeUnit(host, `${UNIT}.service`)
  await host.run('systemctl daemon-reload')
}

async function writeUnit(host: RemoteHost, name: string): Promise<void> {
  const content = await readSystemdFile(name)
  await writeFiles(host, [{ path: `/etc/systemd/system/${name}`, content, mode: '644' }])
}

/** Takes a backup now, the way the timer does. */
export async function runStateBackup(host: RemoteHost): Promise<void> {
  await host.run(`systemctl start ${UNIT} || { journalctl -q -o cat -n 8 -u ${UNIT} >&2; exit 1; }`)
}

/** Removes the timer, and keeps the backups. */
export async function removeStateBackups(host: RemoteHost): Promise<void> {
  await host.run(`systemctl disable -q --now ${UNIT}.timer; rm -f /etc/systemd/system/${UNIT}.*`)
}
