/** Reads and switches a server's power over Redfish (HTTPS), through fence_redfish. */
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { getCACertificates } from 'node:tls'
import { KeelsonError } from '@keelson/shared/errors'
import { type Bmc, readTextFile } from './config.ts'
import type { BmcDriver } from './driver.ts'

const MAX_RESPONSE_LENGTH = 2 ** 20

/** The fields of a ComputerSystem resource that are used here. */
interface ComputerSystem {
  readonly UUID?: unknown
  readonly SerialNumber?: unknown
  readonly Actions?: { readonly '#ComputerSystem.Reset'?: unknown }
}

/** The driver for a redfish:// address. */
export function redfishDriver(bmc: Bmc): BmcDriver {
  const { caFile, password, url, username, verifyTls } = bmc
  return {
    agent: 'fence_redfish',
    agentOptions: {
      ip: url.hostname,
      ipport: url.port || '443',
      username,
      password,
      systems_uri: url.pathname,
      [verifyTls ? 'ssl_secure' : 'ssl_insecure']: '1',
    },
    env: caFile === undefined ? {} : { REQUESTS_CA_BUNDLE: caFile },
    async identify(signal) {
      const system = await getSystem(bmc, signal)
      if (!system?.Actions?.['#ComputerSystem.Reset'])
        throw unusable(`${url.pathname} is not a Redfish system with power control`)
      const identity = bmc.identifyBy === 'uuid' ? system.UUID : system.SerialNumber
      return typeof identity === 'string' ? identity.trim() : ''
    },
  }
}

async function getSystem(bmc: Bmc, signal: AbortSignal): Promise<ComputerSystem | null> {
  const response = await request(bmc, signal)
  let body = ''
  for await (const chunk of response.setEncoding('utf8')) {
    body += chunk
    if (body.length > MAX_RESPONSE_LENGTH) throw unusable("the BMC's response exceeds 1 MiB")
  }
  const { statusCode } = response
  if (statusCode === 401) throw unusable('the BMC rejected the user name or password')
  if (statusCode !== 200)
    throw unusable(`the BMC returned HTTP ${statusCode} for ${bmc.url.pathname}`)
  try {
    return JSON.parse(body)
  } catch {
    throw unusable("the BMC's response is not JSON")
  }
}

async function request(bmc: Bmc, signal: AbortSignal): Promise<IncomingMessage> {
  const { caFile, password, url, username, verifyTls } = bmc
  const options = {
    agent: false,
    auth: `${username}:${password}`,
    ca: caFile === undefined ? getCACertificates('system') : await readTextFile(caFile),
    headers: { accept: 'application/json' },
    rejectUnauthorized: verifyTls,
    signal,
  }
  return new Promise((resolve, reject) => {
    get(`https://${url.host}${url.pathname}`, options, resolve).on('error', ({ message }) => {
      // After a semicolon, Node suggests its own command-line flags.
      const cause = message.split(';')[0]!
      const hint = cause.includes('certificate') ? '; check "caFile"' : ''
      reject(unusable(`cannot connect to the BMC: ${cause}${hint}`))
    })
  })
}

function unusable(message: string): KeelsonError {
  return new KeelsonError('UNAVAILABLE', message)
}
