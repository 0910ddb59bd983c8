-- Gives a health script the globals that it has in Argo CD, without those for I/O. Argo CD runs gopher-lua,
-- which is Lua 5.1 with goto. Lua 5.2 has the same syntax and the same numbers, but other libraries.
-- Source: util/lua in github.com/argoproj/argo-cd, and github.com/yuin/gopher-lua.

local floor, format, find, gsub, lower, match = math.floor, string.format, string.find, string.gsub, string.lower, string.match
local pack, unpack = table.pack, table.unpack

local function toText(value)
  if type(value) ~= "number" then return tostring(value) end
  if value == floor(value) and value > -2 ^ 63 and value < 2 ^ 63 then return format("%.0f", value + 0) end
  for digits = 15, 16 do
    local text = format("%." .. digits .. "g", value)
    if tonumber(text) == value then return text end
  end
  return format("%.17g", value)
end

-- An exponent counts only after a decimal point, and the base only without one.
local function toNumber(value, base)
  if type(value) ~= "string" then return tonumber(value) end
  if find(value, ".", 1, true) or (base == nil and find(value, "^%s*0[xX]")) then return tonumber(value) end
  return tonumber(value, base or 10)
end

-- Go's Sprintf knows %v, and raises no error for a value of another type.
local function sprintf(template, ...)
  local values, index = pack(...), 0
  return (gsub(template, "%%([-+ #%d.]*)([%a%%])", function(flags, verb)
    if verb == "%" then return "%" end
    index = index + 1
    if index > values.n then return "%!" .. verb .. "(MISSING)" end
    local value = values[index]
    if type(value) == "number" and find("di", verb) then return format("%" .. match(flags, "^[^.]*") .. ".0f", (math.modf(value))) end
    if type(value) == "number" and find("ceEfgGoxX", verb) then return format("%" .. flags .. verb, value) end
    return format("%" .. flags .. (verb == "q" and "q" or "s"), toText(value))
  end))
end

-- The days from 1970 to the first of a month. The year is counted from March, so that a leap day is its last.
local function daysUntil(year, month)
  local months = year * 12 + month - 3
  local years = floor(months / 12)
  local leapDays = floor(years / 4) - floor(years / 100) + floor(years / 400)
  return years * 365 + leapDays + floor((153 * (months % 12) + 2) / 5) - 719468
end

local function dateOf(seconds)
  local days, rest = floor(seconds / 86400), floor(seconds % 86400)
  local months = floor(days / 30.436875) + 1
  while daysUntil(1970, months + 1) > days do months = months - 1 end
  return {
    year = 1970 + floor(months / 12), month = months % 12 + 1, day = days - daysUntil(1970, months + 1) + 1,
    hour = floor(rest / 3600), min = floor(rest / 60) % 60, sec = rest % 60,
    wday = (days + 4) % 7 + 1, yday = 0, isdst = false,
  }
end

local function formatDate(template, date)
  local function pad(number) return format("%02d", number) end
  local month = select(date.month, "January", "February", "March", "April", "May", "June", "July", "August", "September", "October", "November", "December")
  local weekday = select(date.wday, "Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday")
  local fields = {
    Y = date.year, y = pad(date.year % 100), m = pad(date.month), B = month, b = match(month, "..."), d = pad(date.day),
    A = weekday, a = match(weekday, "..."), w = date.wday - 1,
    H = pad(date.hour), I = pad((date.hour + 11) % 12 + 1), M = pad(date.min), S = pad(date.sec),
    p = date.hour < 12 and "AM" or "PM", P = date.hour < 12 and "am" or "pm", z = "+0000", Z = "UTC", ["%"] = "%",
  }
  local expanded = gsub(template, "%%(.)", { c = "%d %b %y %H:%M %Z", F = "%Y-%m-%d", X = "%H:%M:%S" })
  return (gsub(expanded, "%%(.)", fields))
end

-- The time zone is always UTC.
local function createOs(now)
  return {
    time = function(date)
      if date == nil then return now end
      local function field(name, default) return tonumber(date[name]) or default end
      local days = daysUntil(field("year", -1), field("month", -1)) + field("day", -1) - 1
      return days * 86400 + field("hour", 12) * 3600 + field("min", 0) * 60 + field("sec", 0)
    end,
    date = function(template, seconds)
      local bare, date = match(template or "%c", "^!*(.*)"), dateOf(seconds or now)
      return find(bare, "^%*t") and date or formatDate(bare, date)
    end,
    difftime = function(later, earlier) return later - earlier end,
  }
end

local function createGlobals(object, now)
  string.format, string.gfind, string.dump = sprintf, string.gmatch, nil
  table.getn = function(list) return #list end
  math.mod = math.fmod
  math.randomseed(1)
  local libraries = { string = string, table = table, math = math, coroutine = coroutine, os = createOs(now) }
  local globals = { obj = object, _VERSION = "Lua 5.1", tostring = toText, tonumber = toNumber, unpack = unpack }
  for name, library in pairs(libraries) do globals[name] = library end
  for name in string.gmatch("assert error getmetatable ipairs next pairs pcall rawequal rawget rawset select setmetatable type xpcall", "%a+") do
    globals[name] = _G[name]
  end
  globals._G = globals
  globals.print = function() end
  globals.require = function(name) return libraries[name] or error("module " .. toText(name) .. " not found", 2) end
  -- "t" refuses bytecode, which Lua does not verify.
  globals.loadstring = function(text, name) return load(text, name, "t", globals) end
  return globals
end

-- Argo CD reads the last value that the script returns, and its keys in any case.
local function readResult(...)
  local result = pack(...)[select("#", ...)]
  if result == nil then return "", "" end
  if type(result) ~= "table" then error("it returns a " .. type(result) .. ", not a table", 0) end
  local fields = { status = "", message = "" }
  for key, value in next, result do
    local name = type(key) == "string" and lower(key)
    if fields[name] then
      if type(value) ~= "string" then error("its " .. name .. " is a " .. type(value) .. ", not a string", 0) end
      fields[name] = rawget(result, name) or value
    end
  end
  return fields.status, fields.message
end

-- Returns "result" with the status and the message, or "error" with its text. Without an object, it only compiles.
return function(source, object, now)
  local script, syntaxError = load(source, "=script", "t", createGlobals(object, now))
  if script == nil then return "error", syntaxError end
  if object == nil then return "result" end
  local isDone, status, message = pcall(function() return readResult(script()) end)
  if isDone then return "result", status, message end
  return "error", type(status) == "string" and status or "it raises a " .. type(status) .. " as an error"
end
