/** Reads a disk through an export of its VM, which works on every datastore and has no ranges. */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { createSerialQueue, sleep } from '@keelson/shared/runtime'
import type { XmlElement } from '@rgrove/parse-xml'
import { type Clusters, clustersIn, emptyClusters, type Segment } from '../segments.ts'
import { all, type ObjectRef, refOf, textAt } from './elements.ts'
import { openHttps, unreachable } from './https.ts'
import { statusError, type VsphereSession } from './session.ts'
import { decodeStreamVmdk, type Grain } from './stream-vmdk.ts'

/** A disk of an export. */
export interface ExportedDisk {
  readonly vm: ObjectRef
  /** How the key of its URL ends, such as "/ParaVirtualSCSIController0:1". */
  readonly keySuffix: string
  readonly capacityBytes: number
}

/** Reads should come in ascending order, because any other one exports the disk again. */
export interface ExportReader extends AsyncDisposable {
  read(segment: Segment): Promise<Clusters>
}

const LEASE_POLL_MS = 250
const LEASE_POLLS = 1_200

export function openExport(session: VsphereSession, disk: ExportedDisk): ExportReader {
  const inTurn = createSerialQueue()
  let grains: AsyncGenerator<Grain> | undefined
  let next: Grain | undefined
  let passedBytes = 0

  async function close(): Promise<void> {
    await grains?.return(undefined)
    grains = undefined
  }

  async function readOnce(segment: Segment): Promise<Clusters> {
    const { lengthBytes, offsetBytes } = segment
    const endBytes = offsetBytes + lengthBytes
    if (!grains || offsetBytes < passedBytes) {
      await close()
      grains = download(session, disk)
      next = (await grains.next()).value
    }

    // The last segment reads to the end of the stream, so a truncated one is noticed.
    let content: Buffer | undefined
    while (next && next.offsetBytes < endBytes) {
      const start = next.offsetBytes - offsetBytes
      if (start + next.data.length > 0) {
        content ??= Buffer.alloc(lengthBytes)
        next.data.copy(content, Math.max(0, start), Math.max(0, -start))
      }

      if (start + next.data.length > lengthBytes) break

      next = (await grains.next()).value
    }

    passedBytes = endBytes
    return content ? clustersIn(content) : emptyClusters(segment)
  }

  return {
    read: (segment) =>
      inTurn(() =>
        session.retrying(() =>
          readOnce(segment).catch((error) => {
            // A generator that has thrown looks like one that has ended.
            grains = undefined
            throw error
          }),
        ),
      ),
    [Symbol.asyncDispose]: () => inTurn(close),
  }
}

/** Holds a lease, which keeps the VM from starting, for as long as the generator runs. */
async function* download(session: VsphereSession, disk: ExportedDisk): AsyncGenerator<Grain> {
  const { clock, signal } = session.terminal
  await using cleanup = new AsyncDisposableStack()
  const lease = refOf(await session.call('ExportVm', disk.vm))

  // An export changes nothing, so it is the same whether it is completed or aborted.
  cleanup.defer(async () => {
    await session.call('HttpNfcLeaseComplete', lease).catch(() => undefined)
  })

  const info = await untilReady(session, lease)
  const device = all(info, 'deviceUrl').find((one) => textAt(one, 'key').endsWith(disk.keySuffix))
  if (!device) throw new KeelsonError('FAILED_PRECONDITION', `the export has no ${disk.keySuffix}`)

  // Without reports of progress, the lease ends after five minutes.
  const ended = cleanup.adopt(new AbortController(), (one) => one.abort())
  const periodMs = (1_000 * (Number(textAt(info, 'leaseTimeout')) || 300)) / 5
  let percent = 0

  async function keepLease(): Promise<void> {
    for (;;) {
      await sleep(clock, periodMs, ended.signal)
      await session.call('HttpNfcLeaseProgress', lease, { percent }).catch(() => undefined)
    }
  }

  keepLease().catch(() => undefined)

  // Another host is trusted by the fingerprint that vCenter gives, and never sees the session.
  const url = new URL(textAt(device, 'url').replace('://*/', `://${session.origin.host}/`))
  const response = await (url.origin === session.origin.origin
    ? session.get(url)
    : cleanup.use(openHttps(url, textAt(device, 'sslThumbprint'), signal)).send(url, {}))

  cleanup.defer(() => void response.destroy())
  if (response.statusCode !== 200) throw statusError('the export', response)

  try {
    for await (const grain of decodeStreamVmdk(response, disk.capacityBytes)) {
      percent = Math.floor((100 * grain.offsetBytes) / disk.capacityBytes)
      yield grain
    }
  } catch (error) {
    throw isCode(error, 'DATA_LOSS') ? error : unreachable(url, error)
  }
}

async function untilReady(session: VsphereSession, lease: ObjectRef): Promise<XmlElement> {
  const { clock, signal } = session.terminal
  for (let poll = 0; poll < LEASE_POLLS; poll++) {
    const values = await session.read(lease, 'state', 'info', 'error')
    const state = values.get('state')?.text
    if (state === 'ready') return values.get('info')!

    if (state !== 'initializing') {
      const cause = textAt(values.get('error'), 'localizedMessage') || state
      throw new KeelsonError('FAILED_PRECONDITION', `vSphere cannot export the VM: ${cause}`)
    }

    await sleep(clock, LEASE_POLL_MS, signal)
  }

  throw new KeelsonError('DEADLINE_EXCEEDED', 'vSphere has not begun the export in five minutes')
}
