/** Sends a coordinator every request of the API contract. */

import * as api from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import {
  type Channel,
  callStream,
  callUnary,
  createCertificateSource,
  createChannel,
  openSession,
  type ServiceMethods,
  type StreamMethod,
  type UnaryMethod,
} from '@keelson/shared/grpc'
import { PREVIOUS_RELEASE } from '@keelson/shared/model'
import { createSigningRequest } from '@keelson/shared/pki'
import { type Answer, type Answers, QUESTIONS } from './questions.ts'
import type { Served } from './serve.ts'

type Message = { toJSON(message: unknown): Answer; fromJSON(json: unknown): unknown }
const messages = api as unknown as Readonly<Record<string, Message>>
const services = api as unknown as Readonly<Record<string, ServiceMethods>>

/** Every call of the services for users, by its name. */
export const CALLS: ServiceMethods = Object.fromEntries(
  Object.keys(services)
    .filter((name) => name.endsWith('ServiceService'))
    .flatMap((name) => Object.values(services[name]!))
    .filter(({ path }) => path.startsWith('/keelson.v1.'))
    .map((method) => [method.path.split('/')[2]!, method]),
)

/** Answers to all questions, in the order of their asking. */
export async function askAll(served: Served): Promise<Answers> {
  const { authorityPem, server, token } = served
  const channel = createChannel({ servers: [server], authorityPem, token })
  const answers: Record<string, Answer> = {}
  try {
    for (const [name, question] of Object.entries(QUESTIONS)) {
      const request = typeof question === 'function' ? question(answers) : question
      answers[name] = await ask(channel, name, request).catch(refusal)
    }

    return { ...answers, ...(await askAsHost(served, answers.CreateJoinToken.token)) }
  } finally {
    channel.close()
  }
}

/** Streams last for ever unless told otherwise. */
const PATIENCE = { timeoutMs: 30_000 }

/** Endless streams whose first message shows their shape. */
const WITHOUT_BOOKMARK = ['WatchEvents', 'WatchChanges', 'OpenConsole']

const refusal = (error: unknown) => {
  const { code, reason } = KeelsonError.from(error)
  return { refused: code, ...(reason && { reason }) }
}

async function ask(channel: Channel, name: string, json: object): Promise<Answer> {
  const method = CALLS[name]!
  const request = messages[`${name}Request`]!.fromJSON(json)
  const response = messages[`${name}Response`]!
  if (!method.responseStream) {
    return response.toJSON(
      await callUnary(channel, method as UnaryMethod<unknown, unknown>, request),
    )
  }

  const seen: Answer[] = []
  for await (const message of callStream(
    channel,
    method as StreamMethod<unknown, unknown>,
    request,
    PATIENCE,
  )) {
    const answer = response.toJSON(message)
    // A backup has everything that the other answers have.
    if (name === 'BackupCluster') answer.data = ''

    seen.push(answer)
    if (answer.type === 'WATCH_TYPE_BOOKMARK' || WITHOUT_BOOKMARK.includes(name)) break
  }

  return seen
}

/** What a host asks: it joins, renews its certificate, and opens its session. */
async function askAsHost(served: Served, joinToken: string): Promise<Answers> {
  const servers = [served.server]
  const node = 'sim-new'
  const { csrPem, privateKeyPem } = await createSigningRequest(node)
  const anybody = createChannel({ servers, authorityPem: served.authorityPem })
  const machineKey = 'k'.repeat(32)
  const { enroll, renewCertificate } = api.EnrollmentServiceService
  const joined = await callUnary(anybody, enroll, {
    joinToken,
    node,
    csrPem,
    machineKey,
    labels: {},
  })

  anybody.close()

  const { certificatePem } = joined
  const certificates = createCertificateSource(served.authorityPem, {
    certificatePem,
    privateKeyPem,
  })

  const host = createChannel({ servers, certificates })
  const renewed = await callUnary(host, renewCertificate, { csrPem })
  const session = await openSession(host, api.AgentServiceService.session)
  const hello = {
    node,
    agentVersion: PREVIOUS_RELEASE.version,
    bootId: 'b1',
    os: 'Linux',
    cpuCount: 4,
  }

  await session.send(api.SessionRequest.fromPartial({ message: { $case: 'hello', value: hello } }))

  const said: Answer[] = []
  for await (const message of session) {
    said.push(api.SessionResponse.toJSON(message))
    if (said.length === 2) break
  }

  host.close()
  return {
    Enroll: api.EnrollResponse.toJSON(joined),
    RenewCertificate: api.RenewCertificateResponse.toJSON(renewed),
    Session: said,
  }
}
