/** The Redfish driver against a BMC on loopback that behaves as various firmware does. */
import { once } from 'node:events'
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { createMigrationCredentials } from '@keelson/shared/pki'
import { type Clock, systemClock } from '@keelson/shared/runtime'
import { expect, it, onTestFinished } from 'vitest'
import type { Bmc } from './config.ts'
import type { BmcDriver } from './driver.ts'
import { redfishDriver } from './redfish.ts'

interface System {
  power: string | null
  requestCount: number
  readonly resets: string[]
}
type Reply = readonly [status: number, body?: object, headers?: OutgoingHttpHeaders]
/** Returns false to leave the request to a well-behaved BMC. */
type Quirk = (request: IncomingMessage, system: System) => Reply | 'drop' | false

const PATH = '/redfish/v1/Systems/1'
const RESET = {
  target: `${PATH}/Actions/ComputerSystem.Reset`,
  'ResetType@Redfish.AllowableValues': ['ForceOn', 'ForceOff'],
}

const { certificatePem: cert, privateKeyPem: key } = (await createMigrationCredentials()).server

/** Each wait ends at once and counts as ten seconds. */
function hurriedClock(): Clock {
  let now = 0
  return {
    ...systemClock,
    now: () => now,
    after(_ms, callback) {
      now += 10_000
      return systemClock.after(0, callback)
    },
  }
}

function behave({ headers, method }: IncomingMessage, body: string, system: System): Reply {
  if (headers.authorization !== `Basic ${btoa('fencer:secret')}`) return [401]

  const Actions = { '#ComputerSystem.Reset': RESET }
  if (method === 'GET') return [200, { PowerState: system.power, Actions }, { etag: '"7"' }]
  if (!headers['content-length']) return [411]

  system.resets.push(JSON.parse(body).ResetType)
  system.power = system.resets.at(-1) === 'ForceOff' ? 'Off' : 'PoweringOn'
  return [204]
}

async function startBmc(quirk: Quirk): Promise<{ driver: BmcDriver; system: System }> {
  const system: System = { power: 'On', requestCount: 0, resets: [] }
  const server = createServer({ cert, key }, async (request, response) => {
    const sent = await text(request)
    system.requestCount++
    const reply = quirk(request, system) || behave(request, sent, system)
    if (reply === 'drop') response.destroy()
    else response.writeHead(reply[0], reply[2]).end(JSON.stringify(reply[1]))
  })

  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server[Symbol.asyncDispose]())

  const url = new URL(`redfish://127.0.0.1:${(server.address() as AddressInfo).port}${PATH}`)
  const bmc = { url, username: 'fencer', password: 'secret', verifyTls: false } as Bmc
  return { system, driver: redfishDriver(bmc, new AbortController().signal, hurriedClock()) }
}

function onReset(reply: Reply, power = 'On'): Quirk {
  return ({ method }, system) => {
    if (method !== 'POST') return false

    system.power = power
    return reply
  }
}

function addsSlash(status: number): Quirk {
  return ({ url = '' }) => !url.endsWith('/') && [status, {}, { location: `${url}/` }]
}

it.each<[string, Quirk]>([
  ['redirects with 308', addsSlash(308)],
  ['redirects with 301', addsSlash(301)],
  ['is often busy', (_, { requestCount }) => requestCount % 2 === 1 && [503]],
  ['drops connections', (_, { requestCount }) => requestCount % 2 === 1 && 'drop'],
  [
    'needs an ETag',
    ({ headers, method }) => method === 'POST' && headers['if-match'] !== '"7"' && [428],
  ],
])(
  'powering a server off and on performs exactly one ForceOff and one ForceOn, even if the BMC %s',
  async (_, quirk) => {
    const { driver, system } = await startBmc(quirk)
    for (const wanted of ['Off', 'Off', 'On'] as const) await driver.switchPower(wanted)
    expect(system.resets).toEqual(['ForceOff', 'ForceOn'])
  },
)

it('a power-off succeeds despite HTTP 409 from the BMC if the server has just turned off', async () => {
  const { driver } = await startBmc(onReset([409], 'Off'))
  await driver.switchPower('Off')
  expect(await driver.readPower()).toBe('Off')
})

const EXTENDED = {
  message: 'see below',
  '@Message.ExtendedInfo': [{ MessageID: 'iLO.0.10.Locked' }],
}

const FAILED_TASK = { TaskState: 'Exception', Messages: [{ Message: 'no power control' }] }

it.each<[string, Quirk]>([
  ['HTTP 403: read only', onReset([403, { error: { message: 'read\nonly' } }])],
  ['HTTP 400: iLO.0.10.Locked', onReset([400, { error: EXTENDED }])],
  ['still reports PoweringOff', onReset([204], 'PoweringOff')],
  ['HTTP 503', () => [503]],
  ['more than 5 times', () => [308, {}, { location: PATH }]],
  [
    'refers to http://127.0.0.1',
    ({ headers }) => [308, {}, { location: `http://${headers.host}` }],
  ],
  [
    'failed: no power control',
    ({ method, url }) =>
      method === 'POST' ? [202, {}, { location: '/task' }] : url === '/task' && [200, FAILED_TASK],
  ],
])(
  'a power-off that fails at the BMC throws an error that contains "%s"',
  async (message, quirk) => {
    const { driver } = await startBmc(quirk)
    await expect(driver.switchPower('Off')).rejects.toThrow(message)
  },
)

it('the Redfish client does not retry a login that the BMC rejects, because retries could lock the account', async () => {
  const { driver, system } = await startBmc(() => [401])
  await expect(driver.identify()).rejects.toThrow('rejected the user name or password')
  expect(system.requestCount).toBe(1)
})

it('a server is never considered off while its power state is PoweringOff or missing', async () => {
  const { driver, system } = await startBmc(() => false)
  system.power = 'PoweringOff'
  expect(await driver.readPower()).toBe('On')
  system.power = null
  await expect(driver.readPower()).rejects.toThrow('no known PowerState')
})
