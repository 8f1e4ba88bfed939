/** Calls an API server directly, because polling with kubectl would use half a CPU. */
import { Agent, request } from 'node:https'
import { text } from 'node:stream/consumers'

/** Who calls which API server. */
export interface Access {
  /** "https://127.0.0.1:PORT". */
  readonly server: string
  /** PEM of whom to trust. */
  readonly authority: string
  readonly token: string
}

/** An answer; `status` is that of HTTP. */
export interface Answer {
  readonly status: number
  // biome-ignore lint/suspicious/noExplicitAny: whatever object it is.
  readonly body: any
}

/** Sends a request; a body makes an object at the path, or changes it. Raises without an answer. */
export type Ask = (method: string, path: string, body?: object) => Promise<Answer>

/** Makes the function that asks. */
export function createAsk({ authority, server, token }: Access): Ask {
  const agent = new Agent({ ca: authority, keepAlive: true })
  const ask: Ask = (method, path, body) =>
    new Promise((resolve, reject) => {
      const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
      const headers = { authorization: `Bearer ${token}`, 'content-type': type }
      const call = request(`${server}${path}`, { agent, headers, method }, async (response) => {
        try {
          const answer = await text(response)
          const isJson = response.headers['content-type']?.startsWith('application/json')
          const status = response.statusCode ?? 0
          resolve({ status, body: isJson ? JSON.parse(answer) : answer })
        } catch (error) {
          reject(error)
        }
      })

      call.once('error', (error: NodeJS.ErrnoException) => {
        // The server closes a connection that was idle for 90 s, maybe while it is taken again.
        if (call.reusedSocket && error.code === 'ECONNRESET') resolve(ask(method, path, body))
        else reject(error)
      })
      call.end(body && JSON.stringify(body))
    })

  return ask
}
