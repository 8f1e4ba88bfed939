/** The Redis app in real pods, with real clients. */
import { describe } from 'vitest'
import { redisTests } from './apps/redis.ts'
import { useTenant } from './apps/suite.ts'

describe('Redis', () => redisTests(useTenant()))
