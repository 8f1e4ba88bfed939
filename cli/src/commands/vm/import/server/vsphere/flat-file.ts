/** Reads the data file of a flat disk from its datastore, in ranges. */
import type { IncomingMessage } from 'node:http'
import { KeelsonError } from '@keelson/shared/errors'
import { type Clusters, clustersIn, type Segment } from '../segments.ts'
import { nameIn } from './elements.ts'
import { unreachable } from './https.ts'
import { type Properties, statusError, type VsphereSession } from './session.ts'

/** A file that has as many bytes as its disk. */
export interface FlatFile {
  readonly url: URL
  readonly capacityBytes: number
}

/** The URL of the data file beside a descriptor such as "[store] web/web.vmdk". */
export function flatFileUrl(
  origin: URL,
  descriptor: string,
  datastoreId: string,
  inventory: readonly Properties[],
): URL {
  const [, datastore = '', path = ''] = /^\[(.*?)] ?(.*)\.vmdk$/s.exec(descriptor) ?? []
  const url = new URL(
    `/folder/${path.split('/').map(encodeURIComponent).join('/')}-flat.vmdk`,
    origin,
  )

  const dcPath = datacenterPath(datastoreId, inventory)
  url.search = `dcPath=${encodeURIComponent(dcPath)}&dsName=${encodeURIComponent(datastore)}`
  return url
}

/** The names of the folders above the datastore's datacenter, and its own. */
function datacenterPath(datastoreId: string, inventory: readonly Properties[]): string {
  const byId = new Map(inventory.map((one) => [one.ref.id, one]))
  const names: string[] = []
  for (let at = byId.get(datastoreId); at; at = byId.get(at.values.get('parent')?.text ?? '')) {
    const isRoot = at.ref.type === 'Folder' && !at.values.has('parent')
    if (at.ref.type === 'Datacenter' || (names.length > 0 && !isRoot)) {
      names.unshift(nameIn(at.values.get('name')))
    }
  }

  return names.join('/')
}

function getRange(
  session: VsphereSession,
  { url }: FlatFile,
  start: number,
  end: number,
): Promise<IncomingMessage> {
  return session.get(url, { range: `bytes=${start}-${end - 1}` })
}

function hasRange(response: IncomingMessage, file: FlatFile, start: number, end: number): boolean {
  const expected = `bytes ${start}-${end - 1}/${file.capacityBytes}`
  return response.statusCode === 206 && response.headers['content-range'] === expected
}

/** The file's time of change, if the server names one; undefined unless it serves ranges of it. */
export function probeFlatFile(
  session: VsphereSession,
  file: FlatFile,
): Promise<string | undefined> {
  return session.retrying(async () => {
    const response = await getRange(session, file, 0, 1)
    if ([401, 502, 503].includes(response.statusCode!)) throw statusError('a disk', response)

    // A server without ranges has begun to send the whole disk.
    response.destroy()
    return hasRange(response, file, 0, 1) ? (response.headers['last-modified'] ?? '') : undefined
  })
}

/** A segment is padded with zeros past the end of the file. */
export async function readFlatFile(
  session: VsphereSession,
  file: FlatFile,
  { lengthBytes, offsetBytes }: Segment,
): Promise<Clusters> {
  const content = Buffer.alloc(lengthBytes)
  const end = Math.min(offsetBytes + lengthBytes, file.capacityBytes)
  let position = offsetBytes

  // A connection that drops is continued where it has stopped.
  await session.retrying(async () => {
    if (position >= end) return

    const response = await getRange(session, file, position, end)
    if (!hasRange(response, file, position, end)) throw statusError('a range of a disk', response)

    try {
      for await (const chunk of response) position += chunk.copy(content, position - offsetBytes)
    } catch (error) {
      throw unreachable(file.url, error)
    }

    if (position !== end) throw new KeelsonError('UNAVAILABLE', 'a range of a disk ends early')
  })

  return clustersIn(content)
}
