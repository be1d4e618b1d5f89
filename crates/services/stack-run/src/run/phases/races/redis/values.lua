-- Returns a line of JSON for each key that holds data: its index, and its value or its members.
-- ARGV[1] is the database. ARGV[2] lists each key with the members that requests have named.

local SMALL_MAX = 1000
local DAY_MS = 86400000
local collections = {
  hash = { size = 'hlen', member = 'hget', all = function(key) return redis.call('hkeys', key) end },
  set = { size = 'scard', member = 'sismember', all = function(key) return redis.call('smembers', key) end },
  zset = { size = 'zcard', member = 'zscore', all = function(key) return redis.call('zrange', key, 0, -1) end },
}

local function read(key, kind, named)
  if kind == 'string' then
    return { value = redis.call('get', key) }
  end
  if kind == 'list' then
    local size = redis.call('llen', key)
    return { size = size, items = size <= SMALL_MAX and redis.call('lrange', key, 0, -1) or nil }
  end

  local collection = collections[kind]
  if not collection then
    return nil
  end
  local size, members = redis.call(collection.size, key), {}
  for _, member in ipairs(size <= SMALL_MAX and collection.all(key) or named) do
    local value = redis.call(collection.member, key, member)
    members[member] = value ~= 0 and value or nil
  end
  return { size = size, members = members }
end

redis.call('select', ARGV[1])
local lines = {}
for index, entry in ipairs(cjson.decode(ARGV[2])) do
  local key, named = entry[1], entry[2]
  local ttl = redis.call('pttl', key)
  local row = (ttl == -1 or ttl > DAY_MS) and read(key, redis.call('type', key).ok, named)
  if row then
    table.insert(lines, cjson.encode({ index - 1, row }))
  end
end
return lines
