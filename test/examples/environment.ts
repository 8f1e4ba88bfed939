/** The variables through which the programs in docs/examples find a cluster. */
import { writeFile } from 'node:fs/promises'
import { freePort } from '@keelson/shared/testing'
import { access } from '../programs/index.ts'

/** The first coordinator in the list is down, so that an example has to fail over. */
export async function exampleEnvironment(contextFile: string): Promise<Record<string, string>> {
  const { authority, server, token } = await access(contextFile)
  await writeFile(`${contextFile}.pem`, authority)
  return {
    KEELSON_SERVER: `127.0.0.1:${await freePort()},${server}`,
    KEELSON_CA: `${contextFile}.pem`,
    KEELSON_TOKEN: token,
  }
}
