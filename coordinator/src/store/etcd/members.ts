/**
 * How the members of etcd are. Their files have a quota: once one has reached it, etcd takes no
 * changes before a person has made room, so that is told of while there is time.
 */
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { MaintenanceService, type StatusResponse } from '@keelson/shared/etcd-api'
import { formatSize, type StoreMember } from '@keelson/shared/model'
import type { EtcdClient } from './client.ts'

/** A file that has more than this part of its quota is told of. */
const FULL = 0.8

/** Every member that the client knows, also those that do not answer. */
export async function listMembers(client: EtcdClient): Promise<readonly StoreMember[]> {
  const answers = await client.callEach(MaintenanceService.status, {})
  return Promise.all(
    answers.map(async ({ answer, endpoint }) => {
      if (answer instanceof KeelsonError)
        return { endpoint, version: '', leader: false, sizeBytes: 0, problem: errorChain(answer) }
      const quotaBytes = Number(answer.dbSizeQuota) || (await client.quotaOf(endpoint))
      const leader = answer.leader !== 0n && answer.leader === answer.header?.memberId
      return {
        endpoint,
        version: answer.version,
        leader,
        sizeBytes: Number(answer.dbSize),
        problem: problemsOf(answer, quotaBytes).join('; '),
      }
    }),
  )
}

/** What is wrong with a member that answers. */
export function problemsOf(
  answer: Pick<StatusResponse, 'dbSize' | 'dbSizeInUse' | 'errors' | 'leader'>,
  quotaBytes: number | undefined,
): string[] {
  const problems = [...(answer.leader === 0n ? ['has no leader'] : []), ...answer.errors]
  const sizeBytes = Number(answer.dbSize)
  if (quotaBytes === undefined || sizeBytes < FULL * quotaBytes) return problems
  const unused = formatSize(sizeBytes - Number(answer.dbSizeInUse))
  const sizes = `its database uses ${formatSize(sizeBytes)} of ${formatSize(quotaBytes)}`
  return [...problems, `${sizes}: etcdctl defrag would reclaim ${unused}`]
}
