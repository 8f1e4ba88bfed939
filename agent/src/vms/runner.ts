/**
 * Makes the machines of a host what the document says. libvirt is asked what there is, again and
 * again and whenever it tells of something; machines that differ are worked on side by side.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { type CommandRunner, findTool, type LineStream } from '@keelson/shared/exec'
import { type DesiredItem, type ObservedItem, sameData } from '@keelson/shared/model'
import { createKeyedQueue, sleep, startReconcileLoop, type Timer } from '@keelson/shared/runtime'
import { createIdentityStore } from '../connection/identity/index.ts'
import type { Making, MakingOptions } from '../reconcile/index.ts'
import { openFirmware } from './firmware.ts'
import { createFreezer } from './fs-freeze.ts'
import { createTending } from './housekeeping.ts'
import { openLibvirt, type Power } from './libvirt/index.ts'
import { createArrivals, createDepartures, type Expected } from './migration/index.ts'
import { openPlugs } from './ports.ts'
import { openNotebook } from './records.ts'
import { createRights, specOf } from './run-permission.ts'
import { volumesOf } from './spec.ts'
import { KIND, MOVES, plainFate, readWish, TPM, WATCHDOG } from './status.ts'
import { createWatchdog } from './watchdog.ts'
import { type Machine, workOn } from './worker.ts'

/** What machines are made with. */
export interface MachinesHost {
  /** Its name. */
  readonly node: string
  readonly runner: CommandRunner
  /** Root of the host's files; "/" but for tests. */
  readonly sysroot: string
  /** Where virsh finds its daemon. */
  readonly libvirtUri: string
  /** What libvirt keeps of machines: /var/lib/libvirt. */
  readonly libvirtDirectory: string
  /** Socket of the database of Open vSwitch. */
  readonly switchSocket: string
  /** Where the devices of volumes are. */
  readonly deviceDirectory: string
  /** What must not be forgotten about machines. */
  readonly notesDirectory: string
  /** Sockets of serial consoles. */
  readonly runDirectory: string
  /** Where its certificate is, which other hosts know it by; without it nothing comes or leaves. */
  readonly identityDirectory?: string
  /** Emulated guests may run while they are copied; for tests, which see to that. */
  readonly isEmulatorSound?: boolean
}

interface Tended extends Machine {
  /** What was seen from afar before the last look. */
  sight: string
  work: Promise<void> | undefined
}

/** Machines that are worked on at the same time. */
const AT_ONCE = 4
/** Longest time between two looks from afar. */
const PERIOD_MS = 30_000
/** How often libvirt is asked whether it can run machines. */
const ASK_MS = 60_000
const BACKOFF = { initialMs: 500, maximumMs: 15_000 }
const NO_VIRSH = 'virsh is not installed (Debian package libvirt-clients)'
/** After libvirtd has ended. */
const LISTEN_AGAIN_MS = 1_000

/** Starts to make machines on a real host. */
export function startMachines(host: MachinesHost, options: MakingOptions): Making {
  const { clock, log, onChange, rng } = options
  const { deviceDirectory, runDirectory, sysroot } = host
  const libvirt = openLibvirt(host.libvirtUri, runDirectory, clock)
  const notebook = openNotebook(host.notesDirectory)
  const queue = createKeyedQueue(AT_ONCE)
  const abort = new AbortController()
  const machines = new Map<string, Tended>()
  const isCurrent = (machine: Machine) => machines.get(machine.item.uid) === machine
  const plugs = openPlugs(host.runner, host.switchSocket)
  const onNews = (uid: string) => {
    const machine = machines.get(uid)
    if (machine === undefined) return
    machine.hasNews = true
    loop.trigger()
  }
  const identity = host.identityDirectory && createIdentityStore(host.identityDirectory, rng)
  const proof = async () => {
    const found = identity && (await identity.load())
    if (found) return found
    throw new KeelsonError('FAILED_PRECONDITION', 'this node has not joined a cluster')
  }
  const parts = { clock, libvirt, notebook, onNews, plugs, proof, rng, sysroot }
  const departures = createDepartures({
    ...parts,
    directory: runDirectory,
    isEmulatorSound: host.isEmulatorSound ?? false,
    async findApart(uid, node) {
      const spec = specOf(machines.get(uid)?.wish)
      return spec && options.cluster?.findApart(volumesOf(spec), node)
    },
  })
  const arrivals = createArrivals({
    ...parts,
    libvirtUri: host.libvirtUri,
    deviceDirectory,
    consoleDirectory: runDirectory,
    run: queue.run,
    warn: (error) => log.warn({ err: error }, 'an incoming live migration failed'),
  })
  const firmware = openFirmware(host)
  const freezer = createFreezer({ ...parts, log, signal: abort.signal, run: queue.run })
  const rights = createRights(machines, options.cluster, clock)
  const tending = createTending(machines, { ...parts, firmware })
  const rooms = { arrivals, departures, firmware, freezer, rights }
  const worker = { ...options, ...parts, ...rooms, runner: host.runner, isCurrent }
  const watchdog = createWatchdog(machines, { ...parts, log, rights, run: queue.run })
  const notice = () => {
    for (const uid of rights.refresh()) onNews(uid)
    watchdog.check()
  }
  /** Undefined while there is no libvirt that can run machines. */
  let virtualization: 'kvm' | 'qemu' | undefined
  let hasTpm = false
  /** When libvirt was last asked for that, in epoch milliseconds. */
  let askedAt = 0
  let listening: Promise<void> | undefined
  let events: LineStream | undefined
  let timer: Timer | undefined

  function work(machine: Tended, sight: string): void {
    const { uid } = machine.item
    const domains = {
      deviceDirectory,
      consoleDirectory: runDirectory,
      virtualization: virtualization!,
    }
    machine.sight = sight
    machine.work = queue
      .run(uid, () => workOn(machine, domains, worker, abort.signal))
      .finally(() => {
        machine.work = undefined
        loop.trigger()
      })
  }

  /** A machine stays as it is while nobody can read what it should be. */
  function refuse(
    machine: Tended,
    message: string,
    power: Power = { is: 'Off', why: 'Unknown' },
  ): void {
    const fate = plainFate('Failed', power.is === 'Off' ? 'Failed' : 'Running', message)
    if (sameData(machine.fate, fate)) return
    machine.fate = fate
    onChange()
  }

  /** Hears of machines as long as the agent runs. */
  async function listen(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      events = await libvirt.follow((uid) => {
        // A look would wait for the copy, and make the pause of the guest longer.
        if (!arrivals.isCopied(uid) && !departures.isCopied(uid)) onNews(uid)
      })
      if (signal.aborted) events.stop()
      log.debug({ err: await events.ended }, 'libvirt is not heard any more')
      await sleep(clock, LISTEN_AGAIN_MS, signal)
      // Another libvirtd may find another QEMU, and what happened in between is lost.
      askedAt = 0
      for (const machine of machines.values()) machine.hasNews = true
      loop.trigger()
    }
  }

  /** Looks from afar, and works on each machine that may need it. */
  async function pass(signal: AbortSignal): Promise<void> {
    if ((await findTool('virsh')) === undefined)
      throw new KeelsonError('FAILED_PRECONDITION', NO_VIRSH)
    if (machines.size > 0)
      listening ??= listen(abort.signal).catch(() => {
        listening = undefined
      })
    if (clock.now() - askedAt >= ASK_MS) {
      virtualization = await libvirt.virtualization(signal)
      hasTpm = (await findTool('swtpm_setup')) !== undefined
      askedAt = clock.now()
    }
    if (machines.size === 0) return
    const states = await libvirt.states(signal)
    timer?.cancel()
    for (const machine of machines.values()) {
      const { item, wish } = machine
      if (wish.refusal !== undefined) refuse(machine, wish.refusal, states.get(item.uid))
      if (machine.work || wish.refusal !== undefined) continue
      const sight = JSON.stringify([states.get(item.uid)])
      if (machine.hasNews || sight !== machine.sight || clock.now() >= machine.nextAt)
        work(machine, sight)
    }
    await tending.follow()
    const waits = [...machines.values()].filter(({ wish, work }) => !work && !wish.refusal)
    const soonestMs = Math.min(...waits.map(({ nextAt }) => nextAt)) - clock.now()
    if (soonestMs < PERIOD_MS) timer = clock.after(Math.max(0, soonestMs), () => loop.trigger())
  }

  const loop = startReconcileLoop({
    name: 'machines',
    clock,
    rng,
    periodMs: PERIOD_MS,
    backoff: BACKOFF,
    pass,
    onError(error) {
      virtualization = undefined
      askedAt = 0
      if (machines.size === 0) return
      log.warn({ err: error }, 'cannot read the state of VMs from libvirt')
      for (const machine of machines.values()) {
        machine.hasNews = true
        if (machine.fate && machine.wish.refusal === undefined)
          machine.fate = { ...machine.fate, message: error.message }
      }
      onChange()
    },
  })

  return {
    offer(wanted) {
      const own = wanted.filter(({ kind }) => kind === KIND)
      const named = new Set(own.map(({ uid }) => uid))
      for (const uid of machines.keys()) if (!named.has(uid)) machines.delete(uid)
      const news = own.filter((item) => !sameData(machines.get(item.uid)?.item, item))
      for (const item of news) machines.set(item.uid, renew(machines.get(item.uid), item))
      if (news.length === 0) return
      notice()
      arrivals.expect([...machines.values()].flatMap(expectedOf))
      for (const { item, wish } of machines.values())
        if (wish.refusal === undefined) {
          departures.callBack(item.uid, wish.order?.role === 'Leaves' ? wish.order.id : '')
          if (!wish.order) departures.release(item.uid)
        }
      onChange()
      loop.trigger()
    },
    observed: () =>
      [...machines].flatMap(([uid, { fate }]): ObservedItem[] =>
        fate ? [{ kind: KIND, uid, ...fate }] : [],
      ),
    kinds: () => [...(virtualization ? [KIND] : []), MOVES, WATCHDOG, ...(hasTpm ? [TPM] : [])],
    notice,
    quiesce(volumes) {
      const users = [...machines].filter(([, { wish }]) =>
        specOf(wish)?.disks.some((disk) => !disk.isReadOnly && volumes.includes(disk.volume)),
      )
      return freezer.hold(users.map(([uid]) => uid))
    },
    async stop() {
      abort.abort(new KeelsonError('CANCELLED', 'the agent is stopping'))
      timer?.cancel()
      tending.stop()
      watchdog.stop()
      events?.stop()
      await Promise.all([departures.stop(), arrivals.stop()])
      await loop.stop()
      await Promise.all([listening, ...[...machines.values()].map(({ work }) => work)])
      libvirt.close()
    },
  }
}

function expectedOf({ item: { uid }, wish }: Machine): readonly Expected[] {
  if (wish.refusal !== undefined || !wish.spec || wish.order?.role !== 'Arrives') return []
  return [{ uid, spec: wish.spec, order: wish.order }]
}

/** The machine that an item is about, which may be under work. */
function renew(known: Tended | undefined, item: DesiredItem): Tended {
  const wish = readWish(item)
  const fate = known?.fate && ({ ...known.fate, phase: 'Pending', message: '' } as const)
  const machine = known ?? { sight: '', work: undefined }
  return Object.assign(machine, { item, wish, fate, hasNews: true, nextAt: 0, failures: 0 })
}
