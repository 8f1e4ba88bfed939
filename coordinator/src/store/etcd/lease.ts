/**
 * Renews the leader lease: directly, and from a worker thread that a busy coordinator cannot delay.
 */
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from 'node:worker_threads'
import { LeaseService } from '@keelson/shared/etcd-api'
import type { EtcdClient, EtcdOptions } from './client.ts'

/** Whether etcd has renewed a lease; false also if it has not answered in time. */
export async function tryRenewLease(
  client: EtcdClient,
  ID: bigint,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  const late = new AbortController()
  const timer = setTimeout(() => waitForPendingInput().then(() => late.abort()), timeoutMs)
  const either = AbortSignal.any([signal, late.signal])
  try {
    for await (const { TTL } of client.follow(LeaseService.leaseKeepAlive, { ID }, either)) {
      return TTL > 0n
    }
  } catch {
    // The next try, or the end of the lease, follows soon.
  } finally {
    clearTimeout(timer)
  }

  return false
}

/**
 * After a busy time, as when thousands of nodes come back at once, timers fire before what has
 * arrived meanwhile is read. An answer that is there must not count as late.
 */
export async function waitForPendingInput(): Promise<void> {
  for (let turn = 0; turn < 3; turn++) await new Promise<void>((resolve) => setImmediate(resolve))
}

/** What the thread is started with. */
export interface LeaseThreadOptions {
  readonly etcd: EtcdOptions
  readonly lease: bigint
  readonly leaseMs: number
  /** In: that the coordinator lives. Out: the moment at which a renewal was sent that held. */
  readonly port: MessagePort
}

/**
 * Milliseconds on two clocks: the wall clock can be set back, and the monotonic one stops during
 * suspend.
 */
export type DualClockTime = readonly [wall: number, steady: number]

export const dualClockNow = (): DualClockTime => [Date.now(), Number(process.hrtime.bigint()) / 1e6]

/** A thread that renews a lease while the coordinator is busy. */
export interface LeaseThread {
  /** Says that the coordinator lives; one that hangs is to lose its lease. */
  beat(): void
  /** How long ago the last renewal was sent that held; Infinity for none. */
  ageMs(): number
  stop(): Promise<void>
}

/** Starts it. Should it fail, the lease stands on the renewals of the coordinator's own thread. */
export function startLeaseThread(order: Omit<LeaseThreadOptions, 'port'>): LeaseThread {
  const { port1: own, port2: port } = new MessageChannel()
  const worker = new Worker(new URL('./lease-thread.ts', import.meta.url), {
    workerData: { ...order, port },
    transferList: [port],
  })

  worker.on('error', () => undefined).unref()
  let sent: DualClockTime | undefined
  return {
    beat: () => own.postMessage(true),
    ageMs() {
      for (let told = receiveMessageOnPort(own); told; told = receiveMessageOnPort(own)) {
        sent = told.message
      }

      const [wall, steady] = dualClockNow()
      return sent ? Math.max(wall - sent[0], steady - sent[1]) : Number.POSITIVE_INFINITY
    },
    async stop() {
      own.close()
      await worker.terminate()
    },
  }
}
