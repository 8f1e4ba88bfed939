/**
 * Runs `keelson-kubernetes bootstrap`, a sidecar of each coordinator that keeps valid tokens in the
 * Helm chart's Secrets.
 */
import { readFile } from 'node:fs/promises'
import { servicesOf } from '@keelson/shared/client'
import { KeelsonError } from '@keelson/shared/errors'
import { createChannel } from '@keelson/shared/grpc'
import type { Logger } from '@keelson/shared/logging'
import { sleep, systemClock, systemRng } from '@keelson/shared/runtime'
import { decodeText } from '@keelson/shared/text'
import { parse } from 'yaml'
import { type ApiServer, connectToApiServer, createApiServer } from '../api-server/index.ts'
import type { BootstrapOptions } from '../config/index.ts'
import { refreshCaBundle, refreshSecret, tokenSecrets } from './secrets.ts'

const INTERVAL_MS = 60_000
const RETRY_MS = 5_000
const CALL_TIMEOUT_MS = 30_000

/** Checks the Secrets every minute until `signal` aborts. */
export async function runBootstrap(
  { cliContext, kubeconfig }: BootstrapOptions,
  log: Logger,
  signal: AbortSignal,
): Promise<void> {
  const api = createApiServer(await connectToApiServer(kubeconfig), systemRng)
  while (!signal.aborted) {
    let pauseMs = INTERVAL_MS
    try {
      await refreshAll(api, cliContext, log)
    } catch (err) {
      log.warn({ err }, 'cannot check the token Secrets; retrying')
      pauseMs = RETRY_MS
    }

    await sleep(systemClock, pauseMs, signal).catch(() => undefined)
  }
}

async function refreshAll(api: ApiServer, cliContext: string, log: Logger): Promise<void> {
  const { authority, servers, token } = await readContext(cliContext)
  const channel = createChannel({ servers, authorityPem: authority, token })
  try {
    const onInterruption = (err: unknown) => log.warn({ err }, 'the coordinator is unreachable')
    const { cluster } = servicesOf({ channel, onInterruption, timeoutMs: CALL_TIMEOUT_MS })
    for (const secret of tokenSecrets(cluster, authority, systemClock.now())) {
      if (await refreshSecret(api, secret)) log.info({ name: secret.key }, 'stored a new token')
    }

    if (await refreshCaBundle(api, cluster)) log.info({}, 'stored new CA certificates')
  } finally {
    channel.close()
  }
}

async function readContext(
  path: string,
): Promise<{ authority: string; servers: string[]; token: string }> {
  // Pretty errors quote the file, and with it the token.
  const context = parse(decodeText(await readFile(path), path), { prettyErrors: false })
    ?.contexts?.[0]
  if (context?.authority && context.servers && context.token) return context
  throw new KeelsonError('INVALID_ARGUMENT', `${path} is not a coordinator's --cli-context file`)
}
