/** Test fixture: starts complete coordinators and sends them HTTP requests. */
import { mkdtempDisposableSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http'
import { type RequestOptions, request } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createLogger } from '@keelson/shared/logging'
import { type Clock, systemClock, systemRng } from '@keelson/shared/runtime'
import { parse } from 'yaml'
import { openDataDirectory, parseInvocation } from '../config/index.ts'
import { type Coordinator, startCoordinator } from './coordinator.ts'

/** A directory with coordinators in it. */
export interface CoordinatorTestbed {
  readonly path: string
  /** Starts one with a data directory of this name; resolves when it leads. */
  start(name: string, ...flags: readonly string[]): Promise<Coordinator>
  /** What the coordinator that started last with `--cli-context` wrote for its first user. */
  readContext(): Promise<{ readonly ca: string; readonly admin: string }>
  readonly contextFile: string
  remove(): void
}

/** An empty directory. */
export function createCoordinatorTestbed(clock: Clock = systemClock): CoordinatorTestbed {
  const directory = mkdtempDisposableSync(join(tmpdir(), 'keelson-http-'))
  const contextFile = join(directory.path, 'config.yaml')
  return {
    contextFile,
    path: directory.path,
    async start(name, ...flags) {
      const path = join(directory.path, name)
      const listen = ['--listen', '127.0.0.1:0']
      const invocation = parseInvocation(['run', '--data', path, ...listen, ...flags])
      if (invocation.command !== 'run') throw new Error('not a run')
      return startCoordinator({
        clock,
        rng: systemRng,
        version: '',
        // High test load must not change the leader. A stopping coordinator resigns immediately.
        leaseMs: 60_000,
        startedAt: Date.now(),
        options: invocation.options,
        data: await openDataDirectory(path),
        log: createLogger({ process: 'coordinator', level: 'error' }),
      })
    },
    async readContext() {
      const [context] = parse(await readFile(contextFile, 'utf8')).contexts
      return { ca: context.authority, admin: context.token }
    },
    remove: () => directory.remove(),
  }
}

/** Sends a request with a JSON body, or without one; resolves with the head of the answer. */
export function send(
  url: string,
  options: RequestOptions & { readonly headers?: OutgoingHttpHeaders },
  body?: object,
): Promise<IncomingMessage> {
  const headers = { 'content-type': 'application/json', ...options.headers }
  return new Promise((resolve, reject) => {
    const sent = request(url, { method: 'POST', ...options, headers }, resolve)
    sent.on('error', reject).end(body && JSON.stringify(body))
  })
}
