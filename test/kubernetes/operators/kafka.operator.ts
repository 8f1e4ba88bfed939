/** The Kafka app in real pods, with real clients. */
import { describe } from 'vitest'
import { kafkaTests } from './apps/kafka.ts'
import { useTenant } from './apps/suite.ts'

describe('Kafka', () => kafkaTests(useTenant()))
