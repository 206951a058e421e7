"""The crawler with a mistake: its writes do not carry the token.

The check needs to see that this loses an update. Do not copy it.
"""

import asyncio

import crawler

crawler.TAKE = "SELECT polls + 1 FROM feed WHERE name = %(feed)s"
crawler.WRITE = "UPDATE feed SET polls = %(polls)s, content = %(content)s WHERE name = %(feed)s"
asyncio.run(crawler.main())
