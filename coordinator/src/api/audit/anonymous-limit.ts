/**
 * A token bucket per client address, for calls without valid credentials. Other calls never count
 * and are never refused, so a flood cannot lock out the users and agents that share its address.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { type Clock, createSteadyClock } from '@keelson/shared/runtime'
import ipaddr from 'ipaddr.js'

/** An idle address saves up the requests of this period. */
const BURST_MS = 10_000
/** Buckets beyond this are forgotten, because refusing new addresses would be a lockout. */
const MAX_BUCKETS = 10_000

/** These carry their credential in the request, which only the handler can check. */
const SELF_AUTHENTICATING = /\/(Enroll|RenewExpiredCertificate|SignIn)$/

/** When a call without a token or certificate counts against the limit. */
export function whenCounted(method: string): 'Always' | 'OnFailure' | 'Never' {
  // A refused probe would make a load balancer or kubelet take the coordinator out of service.
  if (method.startsWith('/grpc.health.')) return 'Never'
  return SELF_AUTHENTICATING.test(method) ? 'OnFailure' : 'Always'
}

/**
 * Returns a function that counts one call, or raises RESOURCE_EXHAUSTED with the reason
 * `rate-limited`. A `perSecond` of 0 means no limit.
 */
export function createAnonymousLimit(
  wall: Clock,
  perSecond: number,
  onLimited: () => void,
): (address: string) => void {
  const clock = createSteadyClock(wall)
  /** When each bucket will be full again, oldest bucket first. */
  const fullAt = new Map<string, number>()

  return (address) => {
    if (perSecond === 0) return

    const bucket = bucketOf(address)
    const now = clock.now()
    const next = Math.max(fullAt.get(bucket) ?? now, now) + 1_000 / perSecond
    if (Math.round(next - now) > BURST_MS) {
      onLimited()
      throw new KeelsonError(
        'RESOURCE_EXHAUSTED',
        `${bucket} exceeds the rate limit of ${perSecond} unauthenticated requests per second`,
        { reason: 'rate-limited', details: ['use a valid token, or try again in a few seconds'] },
      )
    }

    fullAt.set(bucket, next)
    if (fullAt.size > MAX_BUCKETS) fullAt.delete(fullAt.keys().next().value!)
  }
}

/** An IPv6 client can choose any address in its /64. */
function bucketOf(address: string): string {
  if (!ipaddr.IPv6.isValid(address)) return address

  const prefix = ipaddr.IPv6.parse(address).parts.slice(0, 4)
  return `${new ipaddr.IPv6([...prefix, 0, 0, 0, 0])}/64`
}
