// Posts a message right after its start, and ends without `leave` or `close`.

import { Cluster } from 'seafoam'

import { local } from '../helpers.mjs'

const [clusterName, seed, end] = process.argv.slice(2)
const cluster = await Cluster.start(local(clusterName, { initialHosts: [seed] }))
const news = cluster.group('news', { reads: false })
if (end === 'exit') news.publish('last')
else news.post('last')
if (end === 'exit') process.exit(0)
