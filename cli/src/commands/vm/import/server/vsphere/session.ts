/** A session of vSphere's SOAP API, which vCenter and a single ESXi host both have. */
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import { parseXml, XmlElement } from '@rgrove/parse-xml'
import type { Terminal } from '../../../../../terminal/index.ts'
import {
  all,
  encodeFields,
  type Fields,
  type ObjectRef,
  refOf,
  textAt,
  typeOf,
} from './elements.ts'
import { bodyOf, type Https } from './https.ts'

/** A managed object with the properties that were asked for and are set. */
export interface Properties {
  readonly ref: ObjectRef
  readonly values: ReadonlyMap<string, XmlElement>
}

/** Methods throw UNAUTHENTICATED once the session has expired; see `retrying`. */
export interface VsphereSession extends AsyncDisposable {
  readonly origin: URL
  readonly terminal: Terminal
  /** One of the server's singletons, such as "eventManager". */
  service(name: string): ObjectRef
  /** Returns the element "returnval". */
  call(method: string, target: ObjectRef, args?: Fields): Promise<XmlElement | undefined>
  read(ref: ObjectRef, ...paths: string[]): Promise<Properties['values']>
  /** All objects of some types. */
  list(types: readonly string[], ...paths: string[]): Promise<Properties[]>
  get(url: URL, headers?: OutgoingHttpHeaders): Promise<IncomingMessage>
  /** Repeats work after a dropped connection, and after logging in again. */
  retrying<T>(work: () => Promise<T>): Promise<T>
}

/** The account. */
export interface Login {
  readonly userName: string
  readonly password: string
}

/** Together about a minute. */
const RETRY_DELAYS_MS = [0, 500, 2_000, 8_000, 20_000, 30_000]
/** The oldest version that has all properties which are read. */
const API = 'urn:vim25/6.5'
const ENVELOPE =
  'xmlns:s="http://schemas.xmlsoap.org/soap/envelope/" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"'

export async function logIn(
  https: Https,
  origin: URL,
  login: Login,
  terminal: Terminal,
): Promise<VsphereSession> {
  const sdk = new URL('/sdk', origin)
  let action = API
  let cookie = ''

  const call: VsphereSession['call'] = async (method, target, args = {}) => {
    const body = encodeFields({ [`${method} xmlns="urn:vim25"`]: { _this: target, ...args } })

    // A login within a session that still exists is refused.
    const session = method !== 'Login' && cookie !== '' && { cookie }
    const headers = { 'content-type': 'text/xml; charset=utf-8', soapaction: action, ...session }
    const response = await https.send(
      sdk,
      headers,
      `<s:Envelope ${ENVELOPE}><s:Body>${body}</s:Body></s:Envelope>`,
    )

    const answer = parseAnswer(sdk, response, await bodyOf(sdk, response))
    const [fault] = all(answer, 'Body.Fault')
    if (fault) throw faultError(method, fault)

    cookie = response.headers['set-cookie']?.[0]?.split(';')[0] ?? cookie
    return all(answer, `Body.${method}Response.returnval`)[0]
  }

  const instance = { type: 'ServiceInstance', id: 'ServiceInstance' }
  const content = await call('RetrieveServiceContent', instance)
  const service = (name: string): ObjectRef => refOf(all(content, name)[0])

  // A server leaves out the properties that are newer than the version which a client speaks.
  action = `urn:vim25/${textAt(content, 'about.apiVersion')}`

  let loggingIn: Promise<unknown> | undefined

  /** Requests that fail together share one login. */
  async function authenticate(failedCookie: string): Promise<void> {
    if (cookie !== failedCookie) return

    loggingIn ??= call('Login', service('sessionManager'), { ...login }).finally(() => {
      loggingIn = undefined
    })

    await loggingIn
  }

  async function retrieve(specSet: Fields): Promise<Properties[]> {
    const collector = service('propertyCollector')
    const objects: Properties[] = []
    let page = await call('RetrievePropertiesEx', collector, { specSet, options: {} })
    for (;;) {
      objects.push(...all(page, 'objects').map(toProperties))

      const token = textAt(page, 'token')
      if (token === '') return objects

      page = await call('ContinueRetrievePropertiesEx', collector, { token })
    }
  }

  await authenticate(cookie)

  return {
    origin,
    terminal,
    service,
    call,
    async read(obj, ...pathSet) {
      const [found] = await retrieve({ propSet: { type: obj.type, pathSet }, objectSet: { obj } })
      return found?.values ?? new Map()
    },
    async list(types, ...pathSet) {
      const scope = { container: service('rootFolder'), type: types, recursive: true }
      const view = refOf(await call('CreateContainerView', service('viewManager'), scope))
      const inView = { 'selectSet xsi:type="TraversalSpec"': { type: view.type, path: 'view' } }
      const objects = await retrieve({
        propSet: types.map((type) => ({ type, pathSet })),
        objectSet: { obj: view, skip: true, ...inView },
      })

      await call('DestroyView', view)
      return objects
    },
    get: (url, headers) => https.send(url, { ...headers, cookie }),
    async retrying(work) {
      let expired: string | undefined
      for (let attempt = 0; ; attempt++) {
        if (expired !== undefined) await authenticate(expired)

        const used = cookie
        try {
          return await work()
        } catch (error) {
          expired = isCode(error, 'UNAUTHENTICATED') ? used : undefined

          const mayPass = expired !== undefined || isCode(error, 'UNAVAILABLE')
          if (!mayPass || attempt === RETRY_DELAYS_MS.length) throw error

          await sleep(terminal.clock, RETRY_DELAYS_MS[attempt]!, terminal.signal)
        }
      }
    },
    async [Symbol.asyncDispose]() {
      // The session expires by itself otherwise.
      await call('Logout', service('sessionManager')).catch(() => undefined)
    },
  }
}

function parseAnswer(url: URL, { statusCode = 0 }: IncomingMessage, body: Buffer): XmlElement {
  try {
    const { root } = parseXml(body.toString())
    if (root?.name.endsWith('Envelope')) return root
  } catch {
    // The status says more than the parser.
  }

  if (statusCode > 500) throw new KeelsonError('UNAVAILABLE', `${url.host} answers ${statusCode}`)

  throw new KeelsonError('FAILED_PRECONDITION', `${url.host} has no vSphere API (${statusCode})`, {
    details: ['--from must name a vCenter or an ESXi host'],
  })
}

/** An expired session shows as a fault of each property, and not of the call. */
function toProperties(object: XmlElement): Properties {
  for (const fault of all(object, 'missingSet.fault.fault')) {
    if (/^(NotAuthenticated|NoPermission)$/.test(typeOf(fault))) {
      throw namedError('read a property', typeOf(fault), fault, typeOf(fault))
    }
  }

  const values = all(object, 'propSet').map(
    (one) => [textAt(one, 'name'), all(one, 'val')[0]!] as const,
  )

  return { ref: refOf(all(object, 'obj')[0]), values: new Map(values) }
}

function faultError(method: string, fault: XmlElement): KeelsonError {
  const detail = all(fault, 'detail')[0]?.children.find((child) => child instanceof XmlElement)
  const name = typeOf(detail) || (detail?.name.replace(/Fault$/, '') ?? '')
  return namedError(`call ${method}`, name, detail, textAt(fault, 'faultstring') || name)
}

function namedError(
  action: string,
  name: string,
  detail: XmlElement | undefined,
  message: string,
): KeelsonError {
  if (name === 'NotAuthenticated') {
    return new KeelsonError('UNAUTHENTICATED', 'the session with vSphere has expired')
  }

  if (name === 'InvalidLogin') {
    return new KeelsonError('PERMISSION_DENIED', 'vSphere refuses the user name or password')
  }

  const privilege = textAt(detail, 'privilegeId')
  return new KeelsonError('FAILED_PRECONDITION', `cannot ${action} on vSphere: ${message}`, {
    details: privilege ? [`give the account the privilege ${privilege}`] : [],
  })
}

/** The error for a download that is answered with another status than the expected one. */
export function statusError(what: string, response: IncomingMessage): KeelsonError {
  const { statusCode = 0, statusMessage } = response
  response.destroy()

  const message = `vSphere answers ${statusCode} ${statusMessage} for ${what}`
  if (statusCode === 401) return new KeelsonError('UNAUTHENTICATED', message)
  return new KeelsonError(statusCode >= 500 ? 'UNAVAILABLE' : 'FAILED_PRECONDITION', message)
}
