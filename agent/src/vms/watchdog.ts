/**
 * Self-fencing: kills the VMs that the cluster is about to restart elsewhere. Without quorum their
 * disks are suspended, which can block QEMU and every libvirt call about it. So the watchdog has
 * its own timer and signals the process directly.
 */
import type { Timer } from '@keelson/shared/runtime'
import type { Environment } from '../reconcile/index.ts'
import type { TrackedVm } from './inspect.ts'
import { FENCED, mustFence } from './plan-fencing.ts'
import { findQemuProcess, isVmProcess } from './process.ts'
import type { VmRecordStore } from './records.ts'
import type { RunPermissions } from './run-permission.ts'

/** What the watchdog needs. */
export interface WatchdogOptions extends Pick<Environment, 'clock' | 'log'> {
  readonly rights: Pick<RunPermissions, 'of'>
  readonly notebook: VmRecordStore
  readonly sysroot: string
  /** Queues a task behind the other work on a VM. */
  readonly run: (uid: string, task: () => Promise<void>) => Promise<void>
  readonly onNews: (uid: string) => void
}

/** The watchdog of a node. */
export interface Watchdog {
  /** Quorum may have changed. Keeps checking while any VM lacks it. */
  check(): void
  stop(): void
}

const CHECK_MS = 1_000

/** Watches `machines`, which are keyed by uid. */
export function createWatchdog(
  vms: ReadonlyMap<string, Pick<TrackedVm, 'isForeign'>>,
  { clock, log, notebook, onNews, rights, run, sysroot }: WatchdogOptions,
): Watchdog {
  let fenced = new Set<string>()
  let timer: Timer | undefined
  let isStopped = false

  async function fence(uid: string): Promise<void> {
    const noted = (await notebook.read(uid)).pid
    const isCurrent = noted !== undefined && (await isVmProcess(uid, noted, sysroot))
    const pid = isCurrent ? noted : await findQemuProcess(uid, sysroot)
    if (pid === undefined) return
    process.kill(pid, 'SIGKILL')
    log.warn({ item: uid, pid }, 'VM killed: this node has neither quorum nor a coordinator')
    const ended = { at: clock.now(), why: FENCED, isFailure: true }
    await run(uid, async () => {
      const notes = await notebook.read(uid)
      if (notes.startedAt !== undefined) await notebook.write(uid, { ...notes, ended })
    })
    onNews(uid)
  }

  function check(): void {
    timer?.cancel()
    if (isStopped) return
    const withoutQuorum = [...vms]
      .filter(([uid, { isForeign }]) => !isForeign && rights.of(uid)?.consent === 'Refused')
      .map(([uid]) => uid)
    const due = new Set(withoutQuorum.filter((uid) => mustFence(rights.of(uid), clock.now())))
    for (const uid of [...due].filter((one) => !fenced.has(one)))
      fence(uid).catch((error: unknown) => {
        fenced.delete(uid)
        log.warn({ item: uid, err: error }, 'the watchdog failed to kill a VM')
      })
    fenced = due
    if (withoutQuorum.length > 0) timer = clock.after(CHECK_MS, check)
  }

  return {
    check,
    stop() {
      isStopped = true
      timer?.cancel()
    },
  }
}
