/** Calls the coordinator's app API as a user, in proto3 JSON. */
import { join } from 'node:path'
import { AppServiceService, EventServiceService } from '@keelson/shared/api'
import { messagesOf } from '@keelson/shared/contract'
import { callUnary, createChannel, type ServiceMethods } from '@keelson/shared/grpc'
import type { EndToEnd } from '../e2e/cluster.ts'
import { access } from '../programs/index.ts'

/** Asks something as one user. */
// biome-ignore lint/suspicious/noExplicitAny: whatever the method answers.
export type Client = (method: string, fields: object) => Promise<any>

const METHODS: ServiceMethods = { ...AppServiceService, ...EventServiceService }

/** Makes a user who may do what a role may, in the whole cluster or in a tenant. */
export async function clientOf(
  { directory, keelson }: EndToEnd,
  user: string,
  role: 'admin' | 'viewer',
  tenant?: string,
): Promise<Client> {
  const limit = tenant === undefined ? [] : ['--tenant', tenant]
  const asked = ['--user', user, '--role', role, ...limit, '-o', 'json']
  const made = await keelson('cluster', 'token', 'create', ...asked)
  if (made.code !== 0) throw new Error(made.stderr)

  const { authority, server } = await access(join(directory, 'config.yaml'))
  const { token } = made.json()
  const channel = createChannel({ servers: [server], authorityPem: authority, token })

  return async (name, fields) => {
    const method = METHODS[`${name.charAt(0).toLowerCase()}${name.slice(1)}`]!
    const { request, response } = messagesOf(method)
    const answer = await callUnary(channel, method as never, request.fromJSON(fields))
    return response.toJSON(answer as object)
  }
}
