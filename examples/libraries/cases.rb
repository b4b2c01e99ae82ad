# Compatibility tests for Ruby libraries, started by run.sh. Each case appends its results to a list, and yields its
# fiber at the point where the leader should be killed.
require 'active_support'
require 'active_support/core_ext'
require 'active_support/cache/redis_cache_store'
require 'rack'
require 'rack/attack'
require 'redis'

URL = "redis://127.0.0.1:#{ARGV[0]}/0".freeze

# Rails swallows errors unless it is given a handler.
def rails_cache(namespace)
  ActiveSupport::Cache::RedisCacheStore.new(url: URL, namespace: namespace, error_handler: ->(exception:, **) { raise exception })
end

def throttle(results, name, store)
  app = Rack::Attack.new(->(_) { [200, {}, []] })
  Rack::Attack.throttle(name, limit: 3, period: 365 * 86_400) { |request| request.path if request.path == "/#{name}" }
  2.times do |half|
    Fiber.yield if half == 1
    Rack::Attack.cache.store = store
    results << Array.new(2) { Rack::MockRequest.new(app).get("/#{name}").status }
  end
end

CASES = {
  "Rails' cache" => lambda do |results|
    cache = rails_cache('rails')
    results << [cache.write('a', [1]), cache.write('brief', 1, expires_in: 1), cache.fetch('b', expires_in: 600) { 2 }]
    results << [cache.write('a', 2, unless_exist: true), cache.increment('n', 5, expires_in: 600)]
    cache.write_multi({ 'ann' => 1, 'bob' => 2, 'cy' => 3 })
    Fiber.yield
    results << [cache.read('a'), cache.exist?('brief'), cache.fetch('b') { 3 }, cache.read_multi('ann', 'bob', 'cy')]
    results << [cache.decrement('n'), cache.delete('a'), cache.read('a')]
    cache.clear
    results << [cache.read('b')]
  end,
  'Rack::Attack' => ->(results) { throttle(results, 'plain', Redis.new(url: URL)) },
  "Rack::Attack on Rails' cache" => ->(results) { throttle(results, 'cached', rails_cache('attack')) }
}.freeze

results = CASES.transform_values { [] }
fibers = CASES.map do |name, steps|
  Fiber.new do
    steps.call(results[name])
  rescue StandardError => e
    results[name] << "error: #{e.message}"
  end
end
fibers.each(&:resume)
system(ENV.fetch('BETWEEN'), exception: true)
fibers.select(&:alive?).each(&:resume)
results.each { |name, found| puts "#{name}: #{found.map(&:to_s).join(' ')}" }
