// kmeans.cpp - finds the centres of clusters of points (Lloyd's algorithm) in C++, and goes on when
// a worker, or the controller, is lost. Each subtask has its own points, which it makes anew.
//
//     onward run -n 4 -- ./kmeans
//     onward run -n 4 --inject kill:worker=2@step=20 -- ./kmeans
#include <array>
#include <cstdio>
#include <random>
#include <vector>

#define OMPI_SKIP_MPICXX // The mpi.h of Open MPI 4 would otherwise need its library for C++.
#include "onward.h"

namespace
{

constexpr std::uint32_t subtasks = 16;
constexpr std::size_t clusters = 8, points = 20000;

struct Point {
    double x, y;
};
// What a subtask adds to the sum: of each cluster the sum of its points, and how many there are.
struct Cluster {
    double x, y, count;
};

std::vector<Point> make_points(std::uint32_t subtask)
{
    std::mt19937_64 random(subtask);
    std::vector<Point> result(points);
    for (Point &point : result) {
        const std::uint64_t bits = random();
        const double spread = 0.3 / 4294967296.0;
        const auto corner = static_cast<double>(bits % clusters);
        point = {corner + spread * static_cast<double>(bits >> 32),
                 corner * corner / 8 + spread * static_cast<double>(random() >> 32)};
    }
    return result;
}

std::size_t nearest(const std::array<Point, clusters> &centres, const Point &point)
{
    std::size_t best = 0;
    double least = 1e300;
    for (std::size_t i = 0; i < clusters; i++) {
        const double dx = centres[i].x - point.x, dy = centres[i].y - point.y;
        if (dx * dx + dy * dy < least) {
            least = dx * dx + dy * dy;
            best = i;
        }
    }
    return best;
}

} // namespace

int main()
{
    onward_options options;
    onward_role role;
    onward *ow;
    int verdict;
    onward_options_init(&options);
    options.subtask_count = subtasks;
    options.step_count = 60;
    options.wants_finish = true;
    if (onward_open(MPI_COMM_NULL, &options, &ow) != ONWARD_OK) {
        std::fprintf(stderr, "kmeans: %s\n", onward_text(nullptr));
        return 1;
    }
    std::array<Point, clusters> centres;
    for (std::size_t i = 0; i < clusters; i++)
        centres[i] = {static_cast<double>(i) * 0.9, 1.0};
    const std::uint64_t extents[] = {clusters, 2};
    onward_protect(ow, "centres", centres.data(), ONWARD_DOUBLE, 2, extents, ONWARD_REPLICATED);
    while ((verdict = onward_next(ow, &role)) > ONWARD_DONE) {
        if (verdict == ONWARD_FINISH) {
            for (std::size_t i = 0; role.rank == 0 && i < clusters; i++)
                std::printf("centre %.4f %.4f\n", centres[i].x, centres[i].y);
            continue;
        }
        std::array<Cluster, clusters> total;
        onward_sum_begin(ow, ONWARD_DOUBLE, clusters * 3);
        for (std::uint32_t k = role.first; k < role.first + role.count; k++) {
            std::array<Cluster, clusters> sums{};
            for (const Point &point : make_points(k)) {
                Cluster &cluster = sums[nearest(centres, point)];
                cluster = {cluster.x + point.x, cluster.y + point.y, cluster.count + 1};
            }
            onward_sum_add(ow, k, sums.data());
        }
        if (onward_sum_end(ow, total.data()) != ONWARD_OK)
            continue;
        for (std::size_t i = 0; i < clusters; i++)
            if (total[i].count > 0)
                centres[i] = {total[i].x / total[i].count, total[i].y / total[i].count};
    }
    return onward_exit_code(onward_close(ow));
}
