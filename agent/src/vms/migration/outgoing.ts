/**
 * Guests on their way to other hosts. libvirt copies a guest while it runs, through a connection
 * between the agents of both hosts. It does not go on over there before this host has said that
 * nothing is left of it here: a connection that breaks in the last moment would else leave two.
 */

import { basename, join } from 'node:path'
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'
import { backoffMs, type Clock, createKeyedQueue, type Rng, sleep } from '@keelson/shared/runtime'
import { ask, connectTo, type Neighbour, type Proof } from '../../connection/peers/index.ts'
import type { Libvirt, SeenMachine } from '../libvirt/index.ts'
import type { Journey, Readiness } from '../migration-state.ts'
import { isProcessOf } from '../process.ts'
import type { Notebook } from '../records.ts'
import { isAway } from './plan.ts'
import { openWay } from './proxy.ts'

/** What departures need. */
export interface DeparturesOptions {
  readonly libvirt: Libvirt
  readonly notebook: Notebook
  readonly clock: Clock
  readonly rng: Rng
  /** Where sockets are made. */
  readonly directory: string
  /** Root of the host's files; "/" but for tests. */
  readonly sysroot: string
  /** The emulator of this host notes every write of a guest that is being copied. */
  readonly isEmulatorSound: boolean
  readonly proof: () => Promise<Proof>
  /** A volume of a machine whose writes do not reach that host at this moment, if there is one. */
  readonly findApart: (uid: string, node: string) => Promise<string | undefined>
  /** A machine is further on its way, or back. */
  readonly onNews: (uid: string) => void
}

/** Everybody who leaves a host. */
export interface Departures {
  /** Sends a machine to another host, or says that it has left. Returns at once. */
  begin(uid: string, peer: Neighbour, id: string): void
  /** How the move with that id goes, or another one that has not ended; undefined for none. */
  journeyOf(uid: string, id: string): Journey | undefined
  /** Whether it is copied at this moment; the end of that is news. */
  isCopied(uid: string): boolean
  /**
   * Nothing but the move with that id is wanted any more. What has left already comes back only if
   * the other host lets go of it.
   */
  callBack(uid: string, id: string): void
  /** No other host has it: there is nobody to say a word to. */
  release(uid: string): void
  stop(): Promise<void>
}

interface Departure {
  readonly id: string
  /** Aborted when it is to stay. */
  readonly recall: AbortController
  /** Aborted when no other host can have it. */
  readonly free: AbortController
  readonly peer: Neighbour
  journey: Journey
  done: Promise<void>
}

/** Guests that are copied at the same time: more share one link, and each takes longer. */
const AT_ONCE = 2
/** How long the other host may take to have volumes, bridges and room ready. */
const READY_MS = 600_000
/** How long the other host may be silent to whom nothing is left but the word. */
const WORD_MS = 120_000
const RETRY = { initialMs: 50, maximumMs: 2_000 }
const PROGRESS_MS = 1_000
/** How often and how long it is looked whether the process of a guest that has left is gone. */
const END = { everyMs: 4, mostMs: 1_000 }

/** Departures of this host. */
export function createDepartures(options: DeparturesOptions): Departures {
  const { clock, directory, libvirt, notebook, onNews, proof, rng, sysroot } = options
  const departures = new Map<string, Departure>()
  const queue = createKeyedQueue(AT_ONCE)
  const copied = new Set<string>()
  const end = new AbortController()

  function tell(uid: string, departure: Departure, journey: Journey): void {
    departure.journey = journey
    if (departures.get(uid) === departure) onNews(uid)
  }

  /** Asks until the other host agrees. `isOver` says whether a refusal is its last word. */
  async function persuade(
    uid: string,
    departure: Departure,
    word: 'expect' | 'take' | 'taken',
    signal: AbortSignal,
    isOver: (error: KeelsonError, sinceMs: number) => boolean,
  ): Promise<unknown> {
    const { peer } = departure
    const begin = clock.now()
    for (let failures = 1; ; failures++)
      try {
        const call = { proof: await proof(), clock, signal }
        return await ask(peer, `/machines/${uid}/${word}`, call)
      } catch (error) {
        signal.throwIfAborted()
        const refusal = KeelsonError.from(error)
        if (isOver(refusal, clock.now() - begin)) throw refusal
        tell(uid, departure, { is: 'UnderWay', message: `waits: ${refusal.message}` })
        await sleep(clock, backoffMs(failures, RETRY, rng), signal)
      }
  }

  /** What libvirt has of it, as soon as it answers. */
  async function look(uid: string): Promise<SeenMachine | undefined> {
    for (let failures = 1; ; failures++)
      try {
        return await libvirt.look(uid, end.signal)
      } catch (error) {
        if (end.signal.aborted || !isCode(error, 'UNAVAILABLE')) throw error
        await sleep(clock, backoffMs(failures, RETRY, rng), end.signal)
      }
  }

  async function copy(uid: string, departure: Departure, isLive: boolean): Promise<void> {
    const { peer, recall } = departure
    const path = join(directory, `${uid}.way`)
    const { pid } = await notebook.read(uid)
    const isKnown = pid !== undefined && (await isProcessOf(uid, pid, sysroot))
    let handing: Promise<void> | undefined
    const connect = async () =>
      connectTo(peer, `/machines/${uid}/libvirt`, {
        proof: await proof(),
        clock,
        signal: end.signal,
      })
    const way = await openWay(path, connect, () => {
      // Whatever fails here is done once more when libvirt has answered.
      if (isKnown) handing ??= handOver(uid, pid, peer).catch(() => undefined)
    })
    const watch = watchProgress(uid, departure)
    // Only libvirt can end it in such a way that the guest goes on here.
    const giveUp = () => void libvirt.abortMove(uid).catch(() => undefined)
    recall.signal.addEventListener('abort', giveUp)
    try {
      await checkTogether(uid, peer)
      recall.signal.throwIfAborted()
      copied.add(uid)
      await libvirt.move(uid, path, ['--tunnelled'], isLive, end.signal)
    } finally {
      copied.delete(uid)
      recall.signal.removeEventListener('abort', giveUp)
      watch.stop()
      way.close()
      await handing
    }
  }

  /**
   * The guest is whole over there, and stands still. libvirt notices the end of its process here
   * only after 200 ms: the word is given as soon as the kernel shows it.
   */
  async function handOver(uid: string, pid: number, peer: Neighbour): Promise<void> {
    const call = { proof: await proof(), clock, signal: end.signal }
    await ask(peer, `/machines/${uid}/take`, call, async () => {
      for (let waitedMs = 0; await isProcessOf(uid, pid, sysroot); waitedMs += END.everyMs) {
        if (waitedMs >= END.mostMs)
          throw new KeelsonError('ABORTED', "the VM's QEMU process is still running")
        await sleep(clock, END.everyMs, end.signal)
      }
      const noted = notebook.write(uid, { ...(await notebook.read(uid)), hasLeft: true })
      await Promise.all([checkTogether(uid, peer), noted])
    })
  }

  const hasLeft = async (uid: string) => isAway(await look(uid), await notebook.read(uid))

  function watchProgress(uid: string, departure: Departure) {
    const ended = new AbortController()
    const follow = async () => {
      for (;;) {
        await sleep(clock, PROGRESS_MS, ended.signal)
        await checkTogether(uid, departure.peer).catch((error) => departure.recall.abort(error))
        const job = await libvirt.moveProgress(uid, ended.signal).catch(() => undefined)
        if (!job) continue
        const percent = Math.floor((100 * job.doneBytes) / Math.max(1, job.totalBytes))
        const message = `${percent} % of ${formatSize(job.totalBytes)} are on ${departure.peer.node}`
        tell(uid, departure, { is: 'UnderWay', message })
      }
    }
    follow().catch(() => undefined)
    return { stop: () => ended.abort() }
  }

  /** A guest must find on its new host all that it has written. */
  async function checkTogether(uid: string, { node }: Neighbour): Promise<void> {
    const volume = await options.findApart(uid, node)
    if (volume !== undefined)
      throw new KeelsonError('FAILED_PRECONDITION', `volume ${volume} is not connected to ${node}`)
  }

  async function travel(uid: string, departure: Departure): Promise<void> {
    const { peer, recall } = departure
    const seen = await look(uid)
    if (!isAway(seen, await notebook.read(uid))) {
      if (seen?.power.is !== 'Running') return forget(uid)
      const isOver = (_: KeelsonError, sinceMs: number) => sinceMs > READY_MS
      const readiness = await persuade(uid, departure, 'expect', recall.signal, isOver)
      checkSizes(seen, readiness as Readiness)
      const notes = await notebook.read(uid)
      await notebook.write(uid, { ...notes, leaving: peer, links: seen.links })
      tell(uid, departure, { is: 'UnderWay', message: `queued for migration to ${peer.node}` })
      // Without KVM, QEMU before 9.0 misses some writes: the guest would arrive with broken memory.
      const isLive = !seen.isEmulated || options.isEmulatorSound
      const failure = await queue
        .run(uid, () => copy(uid, departure, isLive))
        .then(
          () => undefined,
          (error) => error,
        )
      // libvirt may also have ended its part, and not have been heard.
      if (failure !== undefined && !(await hasLeft(uid))) throw recall.signal.reason ?? failure
    }
    const isOver = ({ code }: KeelsonError, sinceMs: number) =>
      code === 'NOT_FOUND' || sinceMs > WORD_MS
    const signal = AbortSignal.any([end.signal, departure.free.signal])
    try {
      // Its last writes may be here alone: then it does not go on there, unless it has already.
      const isApart = (await options.findApart(uid, peer.node)) !== undefined
      await persuade(uid, departure, isApart ? 'taken' : 'take', signal, isOver)
    } catch (cause) {
      // Should it run there all the same, the coordinator lets nobody else start it.
      throw new KeelsonError('NOT_FOUND', `the VM is not on ${peer.node}`, { cause })
    }
    tell(uid, departure, { is: 'Arrived', message: `migrated to ${peer.node}` })
  }

  /** It is looked at anew. */
  function forget(uid: string): void {
    departures.delete(uid)
    onNews(uid)
  }

  function callBack(uid: string, id: string): void {
    const departure = departures.get(uid)
    if (departure?.id !== id)
      departure?.recall.abort(new KeelsonError('CANCELLED', 'migration cancelled'))
  }

  return {
    begin(uid, peer, id) {
      if (departures.get(uid)?.journey.is === 'UnderWay') return
      const message = `migrating to ${peer.node}`
      const departure: Departure = {
        id,
        peer,
        recall: new AbortController(),
        free: new AbortController(),
        journey: { is: 'UnderWay', message },
        done: Promise.resolve(),
      }
      departures.set(uid, departure)
      departure.done = travel(uid, departure).catch((error) => {
        if (isCode(error, 'NOT_FOUND')) return tell(uid, departure, { is: 'Lost', message: '' })
        const why = `migration to ${peer.node} failed: ${errorChain(error)}`
        tell(uid, departure, { is: 'GivenUp', message: why })
      })
    },
    journeyOf(uid, id) {
      const departure = departures.get(uid)
      return departure?.id === id || departure?.journey.is === 'UnderWay'
        ? departure.journey
        : undefined
    },
    isCopied: (uid) => copied.has(uid),
    callBack,
    release: (uid) => departures.get(uid)?.free.abort(new KeelsonError('CANCELLED', 'released')),
    async stop() {
      for (const { recall } of departures.values()) recall.abort()
      end.abort(new KeelsonError('CANCELLED', 'the agent is stopping'))
      await Promise.all([...departures.values()].map(({ done }) => done))
    },
  }
}

/** QEMU would not notice, and the guest would write past the end of its disk. */
function checkSizes({ disks }: SeenMachine, { sizesBytes = {} }: Readiness): void {
  for (const { device, sizeBytes = 0 } of disks) {
    const volume = basename(device)
    const thereBytes = sizesBytes[volume] ?? sizeBytes
    if (thereBytes >= sizeBytes) continue
    const sizes = `${thereBytes} bytes on the target node but ${sizeBytes} on the source`
    throw new KeelsonError('FAILED_PRECONDITION', `volume ${volume} has ${sizes}`)
  }
}
