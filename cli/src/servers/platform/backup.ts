/** Takes and verifies backups of Kubernetes, which are snapshots of its etcd. */
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { buffer } from 'node:stream/consumers'
import type { Session } from '../../verb/index.ts'
import { type Artifact, type Report, runOn } from '../host/index.ts'
import { KUBERNETES_BACKUPS, STORE_CLIENT } from './layout.ts'
import { recordedPlatform } from './plan.ts'
import type { PlatformNode, PlatformServer } from './survey.ts'

/** A snapshot ends with the SHA-256 of the rest. */
const CHECKSUM_BYTES = 32

/** Saves a backup on the server that no later one replaces. */
export async function backUpKubernetes(
  { progress }: Session,
  server: PlatformServer,
  event: string,
): Promise<void> {
  const path = await runOn(
    server,
    `mkdir -p -m 700 ${KUBERNETES_BACKUPS}
    file=${KUBERNETES_BACKUPS}/before-${event}-$(date -u +%FT%H%M%SZ).snapshot
    systemctl -q is-active keelson-kubernetes-etcd
    ${STORE_CLIENT} --command-timeout 2m snapshot save $file >/dev/null
    echo $file`,
  )

  progress.note(`${server.name}: saved the Kubernetes objects in ${path.trim()}`)
}

/** Checks the file of --restore, or its absence, against what the nodes have begun. */
export async function checkRestore(
  backup: Artifact | undefined,
  nodes: readonly PlatformNode[],
  report: Report,
): Promise<void> {
  const recorded = recordedPlatform(nodes)

  if (!backup) {
    if (recorded?.restoredFrom && !nodes.some(({ survey }) => survey.hasStore)) {
      report.fail('', 'a restore was interrupted; pass its --restore again')
    }

    return
  }

  if (
    (recorded && recorded.restoredFrom !== backup.digest) ||
    nodes.some(({ survey }) => survey.record?.phase === 'installed')
  ) {
    report.fail('', '--restore replaces no existing Kubernetes; first run keelson platform remove')
  }

  if (!(await isIntact(backup))) {
    report.fail('', `${backup.file} is damaged, or is not from ${KUBERNETES_BACKUPS}`)
  }
}

async function isIntact({ file, sizeBytes }: Artifact): Promise<boolean> {
  const start = sizeBytes - CHECKSUM_BYTES
  if (start <= 0) return false

  const hash = createHash('sha256')
  for await (const chunk of createReadStream(file, { end: start - 1 })) hash.update(chunk)
  return hash.digest().equals(await buffer(createReadStream(file, { start })))
}
