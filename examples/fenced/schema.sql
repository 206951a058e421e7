-- One row for each job. `fence` is the highest term that wrote to it.
CREATE TABLE job (
  name text PRIMARY KEY,
  fence bigint NOT NULL DEFAULT 0,
  runs bigint NOT NULL DEFAULT 0
);

-- One row for each feed. `token` is the highest fencing token that wrote to it.
CREATE TABLE feed (
  name text PRIMARY KEY,
  token bigint NOT NULL DEFAULT 0,
  polls bigint NOT NULL DEFAULT 0,
  content text
);
