/**
 * The scheduler extender's HTTP server. It answers from memory, so it takes milliseconds and works
 * while the coordinator is down. It listens only on loopback, because it shares a pod or node with
 * the scheduler.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { Node, StorageClass } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { type ClaimLookup, findPodVolumes, type Pod } from '../kinds/index.ts'
import { localityScores, whyCannotAttachAll, whyCannotMount } from './scoring.ts'

/** The cached state that the extender answers from. */
export interface ExtenderState {
  /** Resolves when all of it is known; questions wait for that. */
  readonly listed: Promise<unknown>
  claimed(): ClaimLookup
  classes(): ReadonlyMap<string, StorageClass>
  /** Keelson nodes by name. */
  hosts(): ReadonlyMap<string, Node>
  /** The Keelson node name of a Kubernetes node. */
  hostOf(node: string): string
}

/** The scheduler's question, with the names it has in Go. */
interface Question {
  readonly Pod: Pod
  readonly NodeNames?: readonly string[] | null
  readonly Nodes?: { readonly items: readonly Pod[] } | null
}

/** More is no question about a pod. */
const LARGEST_BYTES = 64 * 2 ** 20

/** Answers `/filter` and `/prioritize` until the signal ends it. Raises FAILED_PRECONDITION. */
export async function serveScheduler(
  port: number,
  picture: ExtenderState,
  signal: AbortSignal,
): Promise<void> {
  const server = createServer((request, response) => {
    answer(request, picture).then(
      (body) => send(response, 200, body),
      (error) => send(response, 400, { Error: KeelsonError.from(error).message }),
    )
  })

  await new Promise<void>((resolve, reject) => {
    server.once('error', (cause) =>
      reject(new KeelsonError('FAILED_PRECONDITION', `cannot listen on port ${port}`, { cause })),
    )
    server.listen(port, '127.0.0.1', resolve)
  })
  signal.addEventListener('abort', () => {
    server.close()
    server.closeAllConnections()
  })
}

function send(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { 'content-type': 'application/json' })
  response.end(JSON.stringify(body))
}

async function answer(request: IncomingMessage, picture: ExtenderState): Promise<object> {
  if (request.url !== '/filter' && request.url !== '/prioritize') {
    throw new KeelsonError('INVALID_ARGUMENT', 'unknown path; use /filter or /prioritize')
  }

  const parts: Buffer[] = []
  let size = 0
  for await (const part of request as AsyncIterable<Buffer>) {
    size += part.length

    if (size > LARGEST_BYTES) {
      throw new KeelsonError('INVALID_ARGUMENT', 'the scheduler extender request is too large')
    }

    parts.push(part)
  }

  const question = JSON.parse(Buffer.concat(parts).toString('utf8')) as Question
  const names = question.NodeNames ?? question.Nodes?.items.map(({ metadata }) => metadata.name)
  if (!names || !question.Pod) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      'a scheduler extender request needs Pod, and NodeNames or Nodes',
    )
  }

  await picture.listed

  const volumes = findPodVolumes(question.Pod, picture.claimed())
  if (request.url === '/prioritize') {
    const scores = localityScores(volumes)
    return names.map((node) => ({ Host: node, Score: scores.get(picture.hostOf(node)) ?? 0 }))
  }

  const refusals = new Map<string, string>()
  if (volumes.length > 0) {
    const hosts = picture.hosts()
    for (const node of names) {
      const host = picture.hostOf(node)
      const refusal =
        whyCannotMount(host, hosts.get(host)) ??
        whyCannotAttachAll(hosts.get(host)!, volumes, { classes: picture.classes(), nodes: hosts })
      if (refusal !== undefined) refusals.set(node, refusal)
    }
  }

  const fits = (node: string) => !refusals.has(node)
  return {
    // In the same format as the request.
    ...(question.NodeNames
      ? { NodeNames: names.filter(fits) }
      : { Nodes: { items: question.Nodes!.items.filter(({ metadata }) => fits(metadata.name)) } }),
    FailedNodes: Object.fromEntries(refusals),
  }
}
